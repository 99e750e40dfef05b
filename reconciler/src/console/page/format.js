// Numbers, times and commands as people read them.
import { computed, signal } from './vendor.js';

/** The present, in milliseconds. It ticks each second. */
export const now = signal(Date.now());
setInterval(() => document.hidden || (now.value = Date.now()), 1000);

/** The present minute. Answers of the server are asked for again when it changes. */
export const minute = computed(() => Math.floor(now.value / 60_000));

const digits = new Intl.NumberFormat('en', { maximumSignificantDigits: 3 });
const whole = new Intl.NumberFormat('en', { maximumFractionDigits: 0 });

/** @param {number} value */
export function number(value) {
  if (Math.abs(value) >= 100) return whole.format(value);
  return Math.abs(value) < 1e-6 ? '0' : digits.format(value);
}

/**
 * Returns how to write the numbers of a column, so that their points stand below each other.
 * @param {number[]} values
 * @returns {(value: number) => string}
 */
export function aligned(values) {
  const most = values.reduce((most, value) => Math.max(most, Math.abs(value)), 0);
  const places = most > 0 ? Math.min(8, Math.max(0, 2 - Math.floor(Math.log10(most)))) : 0;
  const format = new Intl.NumberFormat('en', { minimumFractionDigits: places, maximumFractionDigits: places });
  return (value) => format.format(value);
}

/** @param {number} value */
export const signed = (value) => (value > 0 ? '+' : value < 0 ? '−' : '±') + number(Math.abs(value));

/** Returns `1 cluster` or `3 clusters`. @param {number} count @param {string} noun @param {string} [plural] */
export const count = (count, noun, plural = `${noun}s`) => `${whole.format(count)} ${count === 1 ? noun : plural}`;

/** Returns `a, b and 4 more`. @param {string[]} names @param {number} [most] */
export function names(names, most = 3) {
  if (names.length > most + 1) return `${names.slice(0, most).join(', ')} and ${names.length - most} more`;
  return names.length > 1 ? `${names.slice(0, -1).join(', ')} and ${names.at(-1)}` : (names[0] ?? '');
}

/** Returns the time of today, or date and time. @param {string | number} time */
export function clock(time) {
  const date = new Date(time);
  const today = date.toDateString() === new Date(now.peek()).toDateString();
  const hours = date.toLocaleTimeString('en-GB');
  return today
    ? hours
    : `${date.toLocaleDateString('en-GB', { day: 'numeric', month: 'short' })}, ${hours.slice(0, 5)}`;
}

/** Returns a duration such as `4 min`. @param {number} milliseconds */
export function duration(milliseconds) {
  const seconds = Math.max(0, Math.round(milliseconds / 1000));
  if (seconds < 60) return `${seconds} s`;
  if (seconds < 3600) return `${Math.floor(seconds / 60)} min`;
  if (seconds < 172_800) return `${Math.floor(seconds / 3600)} h`;
  return `${Math.floor(seconds / 86_400)} days`;
}

/** Returns how long ago something was. @param {string | number} time */
export const age = (time) => duration(now.value - new Date(time).getTime());

/** Returns a time in milliseconds. @param {string | number | undefined} time */
export const millis = (time) => (time ? new Date(time).getTime() : NaN);

/** The first characters of a commit id, as Git shows it. @param {string} commit */
export const short = (commit) => commit.slice(0, 7);

/**
 * Writes a command line. Names that a shell would not take as one word are quoted.
 * @param {TemplateStringsArray} words
 * @param {string[]} values
 */
export function command(words, ...values) {
  const quoted = values.map((value) =>
    /^[\w./:@%+=,-]+$/.test(value) ? value : `'${value.replaceAll("'", `'\\''`)}'`,
  );
  return words.map((word, place) => word + (quoted[place] ?? '')).join('');
}
