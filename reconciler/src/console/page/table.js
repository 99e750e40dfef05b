// A table that sorts, copies as text, and draws only the rows that are on the screen.
import { amounts } from './amounts.js';
import { aligned, count } from './format.js';
import { copy } from './parts.js';
import { go, here, parameter, url } from './route.js';
import { html, useEffect, useLayoutEffect, useMemo, useRef, useState } from './vendor.js';

/** The height of a row in `style.css`, in pixels. */
const ROW = 36;
/** Rows that are drawn above and below the screen, so that scrolling and the keys j and k find them there. */
const SPARE = 12;

/**
 * @template T
 * @typedef {{ name: string, title: string, kind?: string, text: (item: T) => string | number, cell?: (item: T) => unknown, order?: (item: T) => number }} Column
 * `text` is what is copied and sorted by; `cell` what is shown, if that is more than the text. `order` sorts instead of the text.
 */

/** Returns which rows are on the screen. @param {{ current: HTMLElement | null }} body @param {number} length */
function useWindow(body, length) {
  const [range, set] = useState([0, 60]);
  useLayoutEffect(() => {
    const look = () => {
      if (!body.current) return;
      const top = Math.floor(-body.current.getBoundingClientRect().top / ROW) - SPARE;
      const first = Math.max(0, Math.min(top, length - 1));
      const last = Math.min(length, first + Math.ceil(innerHeight / ROW) + 2 * SPARE);
      set((old) => (old[0] === first && old[1] === last ? old : [first, last]));
    };
    look();
    addEventListener('scroll', look, { passive: true });
    addEventListener('resize', look);
    return () => (removeEventListener('scroll', look), removeEventListener('resize', look));
  }, [length]);
  return range;
}

/**
 * Keeps the rows in their order while the pointer or the focus is in the table. Their values go on changing.
 * @template {{ key: string }} T
 * @param {T[]} items
 * @returns {{ shown: T[], changed: boolean, apply: () => void, hold: (held: boolean) => void }}
 */
function useStill(items) {
  const [held, hold] = useState(false);
  const rows = useRef(items);
  const [, draw] = useState(0);
  const changed = useMemo(() => {
    const same =
      rows.current.length === items.length && rows.current.every((row, place) => row.key === items[place].key);
    if (same || !held) rows.current = items;
    else {
      const newest = new Map(items.map((item) => [item.key, item]));
      rows.current = rows.current.map((row) => newest.get(row.key) ?? row);
    }
    return !same && held;
  }, [items, held]);
  const apply = () => ((rows.current = items), draw((count) => count + 1));
  return { shown: rows.current, changed: changed && rows.current !== items, apply, hold };
}

/**
 * @template {{ key: string }} T
 * @param {{ label: string, items: T[], columns: Column<T>[], sort?: string, sortParameter?: string }} properties
 * `sort` names the column to sort by at first; `-cost` begins with the largest. A second table of a view needs its own `sortParameter` in the address.
 */
export function Table({ label, items, columns, sort: first = '', sortParameter = 'sort' }) {
  const order = parameter(sortParameter) || first;
  const name = order.replace(/^-/, '');
  const column = columns.find((column) => column.name === name);
  const sorted = useMemo(() => {
    if (!column) return items;
    const sign = order.startsWith('-') ? -1 : 1;
    const keyed = items.map((item) => /** @type {const} */ ([(column.order ?? column.text)(item), item]));
    keyed.sort(
      ([a], [b]) =>
        sign *
        (typeof a === 'number' && typeof b === 'number'
          ? a - b
          : String(a) < String(b)
            ? -1
            : String(a) > String(b)
              ? 1
              : 0),
    );
    return keyed.map(([, item]) => item);
  }, [items, order]);
  const { shown, changed, apply, hold } = useStill(sorted);
  useEffect(apply, [order, url.value.search]);
  const body = useRef(/** @type {HTMLElement | null} */ (null));
  const [from, to] = useWindow(body, shown.length);
  const [said, say] = useState('');
  const copyAll = async () => {
    const lines = [
      columns.map((column) => column.title),
      ...shown.map((item) => columns.map((column) => column.text(item))),
    ];
    say((await copy(lines.map((line) => line.join('\t')).join('\n'))) ? 'Copied' : 'The browser does not allow it');
    setTimeout(say, 1500, '');
  };
  /** @param {number} rows */
  const gap = (rows) => rows > 0 && html`<tr class="gap" aria-hidden="true">
    <td style=${{ height: `${rows * ROW}px` }}></td></tr>`;
  return html`<div class="table" onPointerEnter=${() => hold(true)} onPointerLeave=${() => hold(false)}
    onFocusIn=${() => hold(true)} onFocusOut=${() => hold(false)}>
    <div class="above">
      <span>${count(shown.length, 'row')}</span>
      ${changed && html`<button type="button" onClick=${apply}>This list has changed: show it</button>`}
      <button type="button" onClick=${copyAll}>${said || 'Copy as text'}</button>
    </div>
    <table aria-label=${label} aria-rowcount=${shown.length + 1}>
      <thead><tr>${columns.map((column) => {
        const now = column.name === name ? (order.startsWith('-') ? 'descending' : 'ascending') : undefined;
        const next = now === 'ascending' ? `-${column.name}` : column.name;
        return html`<th scope="col" class=${column.kind} aria-sort=${now}>
          <button type="button" onClick=${() => go(here({ [sortParameter]: next }), { replace: true })}>${column.title}</button></th>`;
      })}</tr></thead>
      <tbody ref=${body}>
        ${gap(from)}
        ${shown.slice(from, to).map((item, place) => html`<tr key=${item.key} aria-rowindex=${from + place + 2}>
          ${columns.map((column) => html`<td class=${column.kind}>
            ${column.cell ? column.cell(item) : column.text(item)}</td>`)}
        </tr>`)}
        ${gap(shown.length - to)}
      </tbody>
    </table>
  </div>`;
}

/**
 * Returns the columns with what each item uses.
 * @template T
 * @param {T[]} items @param {(item: T) => PerHour | undefined} of
 * @returns {Column<T>[]}
 */
export const columnsPerHour = (items, of) =>
  Object.entries(amounts(items.map((item) => of(item)?.cost ?? 0))).map(([name, { title, unit, of: convert }]) => {
    const value = (/** @type {T} */ item) => convert(of(item)?.[/** @type {keyof PerHour} */ (name)] ?? 0);
    const format = aligned(items.map(value));
    return {
      name,
      title: `${title}, ${unit}`,
      kind: 'number wide',
      text: value,
      cell: (item) => of(item) && format(value(item)),
    };
  });

/** The field above a list that leaves only what contains its words. It stands in the address as `q`. @param {{ label: string }} properties */
export const Filter = ({ label }) => html`<input class="filter" type="search" data-filter placeholder=${`${label}  /`}
  aria-label=${label} value=${parameter('q')}
  onInput=${(/** @type {InputEvent} */ event) => go(here({ q: /** @type {HTMLInputElement} */ (event.target).value }), { replace: true })} />`;

/** Returns whether a text contains all words of the filter. @param {string} text */
export function matches(text) {
  const lower = text.toLowerCase();
  return parameter('q')
    .toLowerCase()
    .split(/\s+/)
    .every((word) => lower.includes(word));
}
