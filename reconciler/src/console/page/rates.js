// Rates: the prices, watts and intensities that plans use, each with its source, age and forecast.
import { costScale } from './amounts.js';
import { rates } from './fleet.js';
import { clock, command, count, millis, names, number } from './format.js';
import { Age, Command, State, Text } from './parts.js';
import { here, link } from './route.js';
import { Filter, Table, matches } from './table.js';
import { complaint, doubted, isDoubted, noun } from './trust.js';
import { computed, html } from './vendor.js';

/** The rates that the details of one cluster list. A cluster can have many types of nodes. */
const LISTED = 12;
/** The size of the chart of a forecast, in pixels. It fits into a row of a table. */
const [WIDTH, HEIGHT] = [96, 22];

/** @param {string} text */
const capital = (text) => text.charAt(0).toUpperCase() + text.slice(1);

/** Returns a value with its unit. @param {Rate} rate */
function written({ rate, value, idle, unit }) {
  if (rate === 'price') {
    const scale = costScale([value]);
    return `${number(scale.of(value))} ${scale.unit}`;
  }
  const shown = unit.replace('gCO2e', 'g CO₂e').replace(/^(currency)?\//, 'per ');
  return `${idle === undefined ? '' : `${number(idle)} to `}${number(value)} ${shown}`.trim();
}

/** @param {{ rate: Rate }} properties */
const Trust = ({ rate }) => html`<${State} word=${capital(rate.trust)}
  state=${isDoubted(rate) ? 'suspect' : rate.trust === 'estimate' ? 'unknown' : 'ready'} />`;

/** Returns the values from now on, each with its beginning in milliseconds. @param {Rate} rate */
function ahead({ value, forecast = [] }) {
  const points = forecast.map(([time, value]) => ({ at: millis(String(time)), value: Number(value) }));
  return points[0]?.at > Date.now() ? [{ at: Date.now(), value }, ...points] : points;
}

/** Says in words what the chart of a forecast shows. @param {Rate} rate */
function outlook(rate) {
  const points = ahead(rate);
  if (!points.length) return '';
  const low = points.reduce((low, point) => (point.value < low.value ? point : low));
  const high = points.reduce((high, point) => (point.value > high.value ? point : high));
  if (low === high) return `stays at ${written({ ...rate, value: low.value })}`;
  const when = (/** @type {typeof low} */ { at, value }) =>
    `${written({ ...rate, value })} ${at <= Date.now() ? 'now' : `at ${clock(at)}`}`;
  return `lowest ${when(low)}, highest ${when(high)}`;
}

/** A small chart of the expected values. Its axis begins at zero, so a small change looks small. @param {{ rate: Rate }} properties */
function Forecast({ rate }) {
  const points = ahead(rate);
  if (!points.length) return null;
  const [first, last] = [points[0].at, points[points.length - 1].at];
  // The last value has no end. It is drawn as long as an average step.
  const length = ((last - first) * points.length) / (points.length - 1) || 1;
  const most = points.reduce((most, { value }) => Math.max(most, value), 0) || 1;
  const y = (/** @type {number} */ value) => (HEIGHT - 1 - ((HEIGHT - 2) * value) / most).toFixed(1);
  const steps = points.map(({ at, value }) => `H${((WIDTH * (at - first)) / length).toFixed(1)}V${y(value)}`);
  const line = `M0 ${y(points[0].value)}${steps.join('')}H${WIDTH}`;
  return html`<svg class="forecast" role="img" width=${WIDTH} height=${HEIGHT}>
    <title>Forecast: ${outlook(rate)}</title>
    <path class="area" d=${`${line}V${HEIGHT}H0Z`} /><path d=${line} /></svg>`;
}

/** @type {import('./table.js').Column<Rate>[]} */
const columns = [
  {
    name: 'cluster',
    title: 'Cluster',
    text: (rate) => rate.cluster,
    cell: (rate) => html`<a data-item href=${link([], { cluster: rate.cluster, at: '' })}>${rate.cluster}</a>`,
  },
  {
    name: 'rate',
    title: 'Rate',
    kind: 'long',
    text: (rate) => [capital(noun(rate)), rate.of].filter(Boolean).join(', '),
    cell: (rate) => html`${capital(noun(rate))} <span class="quiet" title=${rate.of}>${rate.of}</span>`,
  },
  { name: 'value', title: 'Value', kind: 'number', text: written, order: (rate) => rate.value },
  {
    name: 'trust',
    title: 'Trust',
    kind: 'brief',
    text: (rate) => rate.trust,
    order: (rate) => ['stale', 'guess', 'estimate', 'known'].indexOf(rate.trust),
    cell: (rate) => html`<${Trust} rate=${rate} />`,
  },
  {
    name: 'source',
    title: 'Source',
    kind: 'long wide',
    text: (rate) => rate.source,
    cell: (rate) => html`<span title=${rate.source}><${Text} text=${rate.source} /></span>`,
  },
  {
    name: 'age',
    title: 'Age',
    kind: 'number brief wide',
    text: (rate) => rate.time ?? '',
    order: (rate) => -millis(rate.time) || Infinity,
    cell: (rate) => rate.time && html`<${Age} at=${rate.time} />`,
  },
  {
    name: 'forecast',
    title: 'Forecast',
    kind: 'outlook wide',
    text: outlook,
    order: (rate) => (rate.forecast?.length ? 0 : 1),
    cell: (rate) => html`<${Forecast} rate=${rate} />`,
  },
];

/** The guessed and the stale rates by their kind, so that 5,000 clusters without a price are one line. */
const problems = computed(() => {
  /** @type {Map<string, { first: Rate, clusters: Set<string> }>} */
  const groups = new Map();
  for (const rate of doubted.value) {
    const key = `${noun(rate)} ${rate.trust}`;
    const group = groups.get(key) ?? { first: rate, clusters: new Set() };
    groups.set(key, group);
    group.clusters.add(rate.cluster);
  }
  return [...groups];
});

/** Names the providers of some rates, as their licences ask. @param {{ of: Rate[] }} properties */
function Credits({ of }) {
  const credits = [...new Set(of.map((rate) => rate.credit).filter(Boolean))];
  return credits.length > 0 && html`<p class="quiet credits">Data: ${credits.join(' · ')}</p>`;
}

/** The rates of all clusters. Leads before 0.4.0 list none. */
export function Rates() {
  const all = rates.value;
  if (!all.length) return null;
  const found = all.filter((rate) =>
    matches(`${rate.cluster} ${noun(rate)} ${rate.of ?? ''} ${rate.trust} ${rate.source}`),
  );
  return html`<section class="rates" aria-labelledby="rates"><h2 id="rates">Rates</h2>
    <p class="quiet">The figures above are computed from these. A guessed or stale rate causes no move.</p>
    ${problems.value.map(([key, { first, clusters }]) => html`<p key=${key} class="message">
      <a data-item href=${here({ q: key })}>${capital(complaint(first, names([...clusters])))}.</a>
      ${first.advice && html` ${clusters.size > 1 ? `For ${first.cluster}` : 'To fix it'}: <${Text} text=${first.advice} />`}</p>`)}
    <div class="tools"><${Filter} label="Filter by cluster, rate, trust or source" />
      <${Command} text="qonnect get rates" /></div>
    <${Table} label="Rates" items=${found} columns=${columns} sort="trust" sortParameter="order" />
    <${Credits} of=${all} /></section>`;
}

/** The rates of one cluster. @param {{ cluster: string }} properties */
export function ClusterRates({ cluster }) {
  const own = rates.value.filter((rate) => rate.cluster === cluster);
  if (!own.length) return null;
  const shown = [...own.filter(isDoubted), ...own.filter((rate) => !isDoubted(rate))].slice(0, LISTED);
  return html`<h3>Rates</h3>
    <ul class="own-rates">${shown.map((rate) => html`<li key=${rate.key}>
      <div><span>${capital(noun(rate))} <b>${written(rate)}</b></span> <${Trust} rate=${rate} /></div>
      <small>${rate.of && `${rate.of} · `}<${Text} text=${rate.source} />
        ${rate.time && html` · <${Age} at=${rate.time} /> old`}</small>
      ${rate.forecast?.length ? html`<div><${Forecast} rate=${rate} />
        <small aria-hidden="true">Forecast: ${outlook(rate)}</small></div>` : ''}
      ${rate.advice && html`<p class="message"><${Text} text=${rate.advice} /></p>`}
    </li>`)}</ul>
    ${own.length > LISTED && html`<p>${count(own.length - LISTED, 'more rate')}: <${Command}
      text=${command`qonnect get rates ${cluster}`} /></p>`}
    <${Credits} of=${own} />`;
}
