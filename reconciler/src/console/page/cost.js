// Cost and carbon: what the fleet uses over time, and whether moving has paid off.
import { amounts } from './amounts.js';
import { useAnswer } from './ask.js';
import { Chart } from './chart.js';
import { decisions, totals } from './fleet.js';
import { count, millis, minute, number } from './format.js';
import { Empty, Failure, Waiting } from './parts.js';
import { Rates } from './rates.js';
import { here, link, parameter } from './route.js';
import { Savings, savingDoubt } from './savings.js';
import { Table, columnsPerHour } from './table.js';
import { html } from './vendor.js';

/** The spans that a user can choose, in hours. */
const spans = { '1 day': 24, '7 days': 168, '1 year': 8784 };
/** @type {Record<string, string>} */
const groups = { tier: 'Tiers', region: 'Regions', application: 'Applications' };

/** @typedef {PerHour & { at: number, unmoved?: PerHour }} Moment What the fleet used per hour at a time, in milliseconds. */

/** Adds the tiers of a sample up. @param {Sample} sample @returns {Moment} */
function together({ time, tiers, unmoved }) {
  const total = (/** @type {keyof PerHour} */ key) => Object.values(tiers).reduce((sum, tier) => sum + tier[key], 0);
  return { at: millis(time), cost: total('cost'), energy: total('energy'), carbon: total('carbon'), unmoved };
}

/** @type {import('./table.js').Column<Total>[]} */
const columns = [
  {
    name: 'name',
    title: 'Name',
    kind: 'main',
    text: (item) => item.name || 'not set',
    cell: (item) =>
      item.by === 'application' ? html`<a data-item href=${link(['applications', item.name])}>
        ${item.name}</a>` : item.name || 'not set',
  },
  { name: 'placed', title: 'Components', kind: 'number', text: (item) => item.placed },
];

export function Cost() {
  const { answer, error, waiting } =
    /** @type {{ answer: { items: Sample[] } | null, error: string, waiting: string }} */ (
      useAnswer('/api/samples', minute.value)
    );
  const span = parameter('span') || '1 day';
  const since = minute.value * 60_000 - (spans[/** @type {keyof typeof spans} */ (span)] ?? 24) * 3_600_000;
  const recorded = (answer?.items ?? []).map(together);
  const samples = recorded.filter((sample) => sample.at >= since);
  const by = parameter('by') || 'tier';
  const rows = totals.value.filter((total) => total.by === by);
  const fleet = totals.value.find((total) => total.by === 'fleet');
  if (!fleet) return html`<h1>Cost and carbon</h1><${Empty} title="No component runs yet"
    command="qonnect plan">This shows what the components of your checkout would cost.<//><${Rates} />`;
  const moved = decisions.value
    .filter((decision) => decision.changes?.some((change) => change.from) && millis(decision.time) >= since)
    .map((decision) => millis(decision.time));
  const charts = /** @type {const} */ (['cost', 'carbon', 'energy']);
  return html`<div class="heading"><h1>Cost and carbon</h1>
      <nav class="tabs" aria-label="Span">${Object.keys(spans).map((name) => html`<a key=${name}
        href=${here({ span: name })} aria-current=${name === span ? 'true' : undefined}>${name}</a>`)}</nav></div>
    ${error && html`<${Failure} message=${error} />`}
    <${Waiting} waiting=${waiting} text="Waiting for the past …" />
    ${answer && html`<${Savings} samples=${recorded} since=${since} />
      <ul class="legend-lines"><li class="solid">as it was</li>
      <li class="dashed">if nothing had moved</li><li class="tick">a move</li></ul>`}
    <div class="charts">${charts.map((key) => {
      const { title, unit, of } = amounts([fleet.cost])[key];
      const unmoved = (/** @type {Moment} */ sample) => sample.unmoved && of(sample.unmoved[key]);
      return html`<section key=${key} aria-labelledby=${`chart-${key}`}>
        <h2 id=${`chart-${key}`}>${title}</h2><p class="amount"><b>${number(of(fleet[key]))}</b> ${unit}</p>
        ${samples.length > 1 && html`<${Chart} label=${`${title} in ${unit}`} samples=${samples}
          value=${(/** @type {Moment} */ sample) => of(sample[key])} other=${savingDoubt(key) ? undefined : unmoved} marks=${moved} />`}
      </section>`;
    })}</div>
    ${answer && samples.length < 2 && html`<p class="quiet">The first lines appear after a few minutes.</p>`}
    <section aria-labelledby="parts"><div class="heading"><h2 id="parts">Where it comes from, now</h2>
      <nav class="tabs" aria-label="Group by">${Object.entries(groups).map(([group, title]) => html`<a key=${group}
        href=${here({ by: group, sort: '' })} aria-current=${group === by ? 'true' : undefined}>${title}</a>`)}</nav></div>
      <${Table} label=${`${count(rows.length, 'row')} by ${by}`} items=${rows}
        columns=${[...columns, ...columnsPerHour(rows, (total) => total)]} sort="-cost" /></section>
    <p class="quiet estimates">All figures are estimates from the plan, not measurements or a bill. A component costs its share of
      ${' '}the nodes, so a move lowers a cloud bill only if a node is then removed.</p>
    <${Rates} />`;
}
