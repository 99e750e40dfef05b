// Timeline: pushes, moves, clusters and problems on one axis, to find what changed before something broke.
import { decisions, events, revisions } from './fleet.js';
import { clock, count, millis, names, now, short } from './format.js';
import { Lanes } from './lanes.js';
import { moment } from './moment.js';
import { Empty, Glyph, State, Text, Time } from './parts.js';
import { go, here, link, parameter } from './route.js';
import { Filter, Table, matches } from './table.js';
import { computed, html } from './vendor.js';
import { verdict } from './verdict.js';

/** @typedef {{ key: string, time: number, lane: string, state: string, what: string, text: string, to?: string }} Entry */

/** The spans that a user can choose, in minutes. */
const spans = { '15 min': 15, '1 h': 60, '6 h': 360, '1 day': 1440, '7 days': 10_080 };

/** @type {Record<string, string>} */
const clusterStates = {
  ClusterReady: 'ready',
  ClusterRegistered: 'ready',
  ClusterSuspect: 'suspect',
  ClusterLost: 'lost',
  ClusterUnknown: 'unknown',
};

/** The events about rates, each with the filter that finds those rates. @type {Record<string, string>} */
const trusts = { RatesUnknown: 'guess', FeedStale: 'stale', FeedLost: 'estimate' };

/** Returns where an event leads: to the cluster, component or application that it is about. @param {string} regarding */
function subject(regarding) {
  const [kind, name, component] = regarding.split('/');
  if (kind === 'cluster') return link([], { cluster: name });
  if (kind === 'component' && component && !component.startsWith('_')) return link(['why', name, component]);
  return kind === 'application' ? link(['applications', name]) : undefined;
}

/** Everything that happened, the newest first. */
const entries = computed(() => {
  /** @type {Entry[]} */
  const all = [];
  for (const item of revisions.value) {
    const good = item.verdict === 'Accepted';
    all.push({
      key: `push/${item.commit}`,
      time: millis(item.seen),
      lane: 'Pushes',
      state: good ? 'ready' : 'stalled',
      what: good ? 'Push' : `Push ${item.verdict.toLowerCase()}`,
      text: `${item.subject} (${short(item.commit)})`,
      to: link(['moves']),
    });
  }
  for (const item of decisions.value) {
    if (!item.time || item.outcome !== 'published' || !item.changes?.length) continue;
    const [first] = item.changes;
    const text =
      item.changes.length === 1
        ? `${first.application}/${first.component}: ${first.from ?? 'new'} → ${first.to ?? 'removed'}${first.reason ? `, ${first.reason}` : ''}`
        : `${names(item.changes.map((change) => `${change.application}/${change.component}`))}${first.reason ? `: ${first.reason}` : ''}`;
    all.push({
      key: `decision/${item.key}`,
      time: millis(item.time),
      lane: 'Moves',
      state: 'moving',
      what: count(item.changes.length, 'move'),
      text,
      to: link(['why', first.application, first.component]),
    });
  }
  for (const item of events.value) {
    const state = clusterStates[item.reason];
    // A failover is already there as a move.
    if (!state && (item.severity !== 'Warning' || item.reason === 'ComponentFailedOver')) continue;
    const ofRates = trusts[item.reason];
    const name = item.regarding.slice(item.regarding.indexOf('/') + 1);
    all.push({
      key: `event/${item.id}`,
      time: millis(item.time),
      lane: state ? 'Clusters' : 'Problems',
      state: state ?? (ofRates ? 'suspect' : 'stalled'),
      what: item.reason,
      text: `${name}: ${item.message}`,
      to: ofRates ? link(['cost'], { q: ofRates }) : subject(item.regarding),
    });
  }
  return all.sort((a, b) => b.time - a.time);
});

/** Returns the part of time that is shown. Without a choice, it is what is known of the last day. @returns {[number, number]} */
function range() {
  const end = now.value;
  const chosen = spans[/** @type {keyof typeof spans} */ (parameter('span'))];
  if (chosen) return [end - chosen * 60_000, end];
  const first = entries.value.findLast((entry) => entry.time > end - 86_400_000)?.time ?? end - 3_600_000;
  return [first - (end - first) * 0.03 - 1000, end];
}

/** Goes back in time with the arrow keys or the pointer, and says how the fleet was. @param {{ from: number, to: number }} properties */
function Travel({ from, to }) {
  const at = moment.value;
  const steps = 400;
  const value = at === null ? steps : Math.round((steps * (at - from)) / (to - from));
  /** @param {Event} event */
  const slide = (event) => {
    const step = Number(/** @type {HTMLInputElement} */ (event.target).value);
    go(here({ at: step >= steps ? '' : new Date(from + (step / steps) * (to - from)).toISOString() }), {
      replace: true,
    });
  };
  const { state, text, more } = verdict();
  return html`<div class="travel">
    <input type="range" min="0" max=${steps} value=${value} onInput=${slide} aria-label="Moment"
      aria-valuetext=${at === null ? 'Now' : clock(at)} />
    <p class=${`is-${state}`}><${Glyph} state=${state} /> <b>
      ${at === null ? 'Now' : html`<${Time} at=${at} />`}:</b> ${text}. <${Text}
      text=${more} /> <a href=${link([])}>Show the map${at === null ? '' : ' of this moment'}</a></p>
  </div>`;
}

/** @type {import('./table.js').Column<Entry>[]} */
const columns = [
  {
    name: 'time',
    title: 'Time',
    kind: 'when',
    text: (entry) => new Date(entry.time).toISOString(),
    cell: (entry) => html`<a href=${here({ at: new Date(entry.time).toISOString() })} title="Go to this moment">
      <${Time} at=${entry.time} /></a>`,
  },
  {
    name: 'what',
    title: 'What',
    kind: 'what',
    text: (entry) => entry.what,
    cell: (entry) => html`<${State} state=${entry.state} word=${entry.what} />`,
  },
  {
    name: 'text',
    title: 'Details',
    text: (entry) => entry.text,
    cell: (entry) =>
      entry.to ? html`<a data-item href=${entry.to}>
        <${Text} text=${entry.text} /></a>` : html`<${Text} text=${entry.text} />`,
  },
];

export function Timeline() {
  const [from, to] = range();
  const shown = entries.value.filter(
    (entry) => entry.time >= from && entry.time <= to && matches(`${entry.lane} ${entry.what} ${entry.text}`),
  );
  const chosen = parameter('span');
  return html`<div class="heading"><h1>What changed</h1>
      <nav class="tabs" aria-label="Span">${['', ...Object.keys(spans)].map((span) => html`<a key=${span}
        href=${here({ span })} aria-current=${span === chosen ? 'true' : undefined}>${span || 'All'}</a>`)}</nav></div>
    <p class="lead">Click on a moment, or move the slider, to see the fleet as it was.</p>
    ${entries.value.length
      ? html`<${Lanes} shown=${shown} from=${from} to=${to} /><${Travel} from=${from} to=${to} />
          <div class="tools"><${Filter} label="Filter by name or event" /></div>
          <${Table} label="What changed" items=${shown} columns=${columns} />`
      : html`<${Empty} title="Nothing has happened yet" command="qonnect events --watch" />`}`;
}
