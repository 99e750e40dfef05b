// What moving has saved: the samples of the fleet beside what they would be without moves.
import { MONTH, summed } from './amounts.js';
import { applications, decisions } from './fleet.js';
import { clock, duration, names } from './format.js';
import { byCluster } from './moment.js';
import { here } from './route.js';
import { complaint, doubt } from './trust.js';
import { computed, html } from './vendor.js';

const HOUR = 3_600_000;
/** The longest time that one sample counts for. Leads keep one for each hour, so nothing was recorded in a longer gap. */
const HOLDS_MAX = 2 * HOUR;
/** The shortest time that is summed up. In less, a failover of some seconds decides the result. */
const PERIOD_MIN = HOUR;
/** The least amounts that a percentage is taken of: one unit of the currency, one Wh and one gram. */
const BASE_MIN = { cost: 1, energy: 0.001, carbon: 1 };
/** Leads store seven digits, so a smaller share is no difference. */
const NOISE = 1e-5;

/** @type {[keyof PerHour, string][]} */
const titles = [
  ['cost', 'Cost'],
  ['energy', 'Energy'],
  ['carbon', 'Carbon'],
];

/** @typedef {import('./cost.js').Moment} Moment */
/** @typedef {{ key: keyof PerHour, title: string, was: number, would: number, more: number, doubt?: Rate }} Comparison */

/**
 * Returns the hours for which each sample counts within a span. A sample holds until the next one.
 * @param {Moment[]} samples @param {number} from @param {number} to
 */
const weigh = (samples, from, to) =>
  samples.flatMap((sample, place) => {
    const start = Math.max(from, sample.at);
    const end = Math.min(to, samples[place + 1]?.at ?? to, sample.at + HOLDS_MAX);
    return sample.unmoved && end > start ? [{ sample, start, end, hours: (end - start) / HOUR }] : [];
  });

/** The clusters that run components, and those on which components would still run without moves. */
const involved = computed(() => {
  const clusters = new Set(byCluster.value.keys());
  for (const { changes = [] } of decisions.value) for (const { from } of changes) if (from) clusters.add(from);
  return clusters;
});

/** Returns a guessed or stale rate that the saving of an amount would rest on, if there is one. @param {keyof PerHour} amount */
export const savingDoubt = (amount) => doubt(amount, involved.value);

/** Compares the sums of some samples. @param {{ sample: Moment, hours: number }[]} weighed @returns {Comparison[]} */
function compare(weighed) {
  return titles.map(([key, title]) => {
    const was = weighed.reduce((sum, { sample, hours }) => sum + sample[key] * hours, 0);
    const would = weighed.reduce((sum, { sample, hours }) => sum + (sample.unmoved?.[key] ?? 0) * hours, 0);
    const more = Math.abs(was - would) > NOISE * would ? was - would : 0;
    return { key, title, was, would, more, doubt: savingDoubt(key) };
  });
}

/** Says what was saved and what was added, by amounts. @param {Comparison[]} compared @param {[string, string]} verbs */
function balance(compared, [saves, adds]) {
  const list = (/** @type {number} */ sign) =>
    names(
      compared
        .filter(({ more, doubt }) => !doubt && sign * more > 0)
        .map(({ key, more }) => `${summed[key](Math.abs(more))}${key === 'cost' ? ' in costs' : ''}`),
    );
  const [saved, added] = [list(-1), list(1)];
  if (saved) return `${saves} an estimated ${saved}${added && `, but ${adds} ${added}`}`;
  return added && `${adds} an estimated ${added}`;
}

/** Says why moves can cost money. */
function dearer() {
  const weighed = new Set(
    applications.value.flatMap(({ objectives }) =>
      Object.entries(objectives).flatMap(([name, weight]) => (name !== 'cost' && weight > 0 ? [name] : [])),
    ),
  );
  return weighed.size
    ? `Applications weigh ${names([...weighed].sort())}, and a move for such an objective can cost more.`
    : 'A failover, a drain or a changed application moves components even if that costs more.';
}

/** Returns the difference, with its share where that says something. @param {Comparison} compared */
function difference({ key, would, more }) {
  if (!more) return 'none';
  const share = (100 * Math.abs(more)) / would;
  const percent = would >= BASE_MIN[key] && share >= 0.1 && share <= 100 ? ` (${share.toFixed(1)} %)` : '';
  return `${summed[key](Math.abs(more))} ${more < 0 ? 'less' : 'more'}${percent}`;
}

/** @param {{ samples: Moment[], since: number }} properties `samples` includes those before `since`, the newest last. */
export function Savings({ samples, since }) {
  const weighed = weigh(samples, since, Math.max(Date.now(), (samples.at(-1)?.at ?? 0) + 1));
  const last = weighed.at(-1);
  if (!last) return html`<p class="answer">It is too early to say whether moving pays off.</p>`;
  const counted = weighed.reduce((sum, { start, end }) => sum + end - start, 0);
  const short = counted < PERIOD_MIN;
  const compared = compare(short ? [{ sample: last.sample, hours: MONTH }] : weighed);
  const doubts = compared.filter(({ doubt }) => doubt);
  const result = balance(compared, short ? ['saves', 'adds'] : ['has saved', 'has added']);
  const sentence = result
    ? `${short ? 'At the present rates' : `In ${duration(counted + 30_000)}`}, moving ${result}${short ? ' a month' : ''}.`
    : doubts.length
      ? 'No saving can be estimated yet.'
      : `Moving ${short ? 'makes no difference at the present rates' : 'has made no difference'}.`;
  const costsMore = compared.some(({ key, more, doubt }) => key === 'cost' && more > 0 && !doubt);
  const period = short
    ? `Estimate for a month of ${MONTH} h at the rates of ${clock(last.sample.at)}. The history has only ${duration(counted)}.`
    : `Estimate from ${clock(weighed[0].start)} to ${clock(last.end)}`;
  return html`<p class="answer">${sentence}${costsMore && ` ${dearer()}`}</p>
    <div class="scroll" tabindex="0" role="region" aria-label="Savings"><table class="plain savings">
      <caption>${period}</caption>
      <thead><tr><td></td><th scope="col" class="number">With moves</th>
        <th scope="col" class="number">If nothing had moved</th><th scope="col">Difference</th></tr></thead>
      <tbody>${compared.map((row) => html`<tr key=${row.key}><th scope="row">${row.title}</th>
        <td class="number">${summed[row.key](row.was)}</td>
        <td class="number">${row.doubt ? 'not known' : summed[row.key](row.would)}</td>
        <td>${row.doubt ? html`<a class="doubt" href=${here({ q: row.doubt.cluster })}>
          not known: ${complaint(row.doubt)}</a>` : difference(row)}</td></tr>`)}</tbody>
    </table></div>`;
}
