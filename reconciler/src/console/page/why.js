// Why: why a component runs on its cluster and not on another one.
import { costDifference, costScale } from './amounts.js';
import { useAnswer } from './ask.js';
import { totals } from './fleet.js';
import { command, count, minute, number } from './format.js';
import { componentState } from './states.js';
import { moment, placements } from './moment.js';
import { Age, Command, Empty, Failure, State, Text, Time, Waiting } from './parts.js';
import { here, link, parameter, parts } from './route.js';
import { Filter, Table, columnsPerHour, matches } from './table.js';
import { html } from './vendor.js';

/** The clusters that are compared with the chosen one. */
const COMPARED = 10;
/** The refused clusters that one filter lists. */
const REFUSED = 100;

/** The terms of a score in the order of the bars. @type {Record<string, { title: string, means: string }>} */
const terms = {
  cost: { title: 'Cost', means: 'price of its share of the nodes' },
  egress: { title: 'Traffic cost', means: 'price of the traffic that leaves the cluster' },
  energy: { title: 'Energy', means: 'power that its pods draw' },
  'network energy': { title: 'Network energy', means: 'power that its traffic draws' },
  carbon: { title: 'Carbon', means: 'emissions of its power' },
  'network carbon': { title: 'Network carbon', means: 'emissions of its traffic' },
  performance: { title: 'Speed', means: 'time for a standard request on these nodes' },
  communication: { title: 'Round trips', means: 'time to the components that it calls or that call it' },
  move: { title: 'Moving', means: 'a component only moves if that gains more than this' },
  'uncertain gain': {
    title: 'Uncertain gain',
    means: 'the part of the gain that rests on guessed, stale or estimated rates, or that is not expected to last',
  },
};
const rank = Object.keys(terms);

/** @type {Record<string, string>} */
const filters = {
  tier: 'in another tier than the component allows',
  selector: 'not matched by its cluster selector',
  taint: 'with a taint that it does not tolerate',
  residency: 'outside its regions',
  cordon: 'cordoned or drained',
  lease: 'silent',
  kind: 'that do not serve or permit one of its kinds',
  class: 'without its storage, ingress or gateway class',
  quota: 'without room in the quota of its namespace',
  failed: 'where it failed recently',
  capacity: 'without room for its pods',
  colocation: 'without a component that must be beside it',
  data: 'without its data',
  caution: 'to which it does not move for a better score',
  finished: 'not needed, because its Jobs have succeeded',
  separation: 'with a component that must be apart from it',
  latency: 'too far from components that it talks to',
  outbound: 'that its callers cannot connect to',
  reserve: 'that keep their room for failures',
  limit: 'beyond a limit of the application',
};

/** @type {Record<string, string>} */
const causes = {
  new: 'it did not run anywhere before',
  asked: 'somebody changed the application',
  improved: 'this cluster became the better one',
  forced: 'its previous cluster is no longer allowed',
  failed: 'it failed on its previous cluster',
  failedOver: 'its previous cluster was lost',
  rolledBack: 'it failed on another cluster and came back',
};

/** Returns whether a unit is `currency/h` or one such as `USD/h`. @param {string} unit */
const isMoney = (unit) => /^(currency|[A-Z]{3})\/h$/.test(unit);

/** @param {Term} term @param {ReturnType<typeof costScale>} costs */
function raw({ raw, unit, value }, costs) {
  if (unit === 'moves') return points(value);
  if (unit === 'kWh/h') return `${number(raw * 1000)} W`;
  if (isMoney(unit)) return `${number(costs.of(raw))} ${costs.unit}`;
  if (unit === 'gCO2e/h') return `${number(raw)} g/h`;
  return `${number(raw)} ${unit}`.trim();
}

/** @param {string} name */
const title = (name) => terms[name]?.title ?? name;
/** @param {string} name */
const colour = (name) => `term-${Math.max(0, rank.indexOf(name))}`;
/** @param {number} total */
const points = (total) => (total / 1e6).toFixed(3);
/** @param {number} total */
const signedPoints = (total) => (total < 0 ? '−' : '+') + points(Math.abs(total));

/** @param {{ own: Explained, strategy: string }} properties */
function Candidates({ own, strategy }) {
  const possible = (own.others ?? []).filter((other) => other.score);
  const rows = [
    ...(own.score && own.cluster ? [{ cluster: own.cluster, score: own.score }] : []),
    ...possible.slice(0, COMPARED),
  ];
  if (!rows.length) return null;
  const most = Math.max(...rows.map(({ score }) => score?.total ?? 0), 1);
  const used = [
    ...new Set(
      rows.flatMap(({ score }) =>
        (score?.terms ?? []).filter((term) => term.value > most / 1000).map((term) => term.name),
      ),
    ),
  ].sort((a, b) => rank.indexOf(a) - rank.indexOf(b));
  const best = own.score?.total ?? 0;
  // Cost, power and carbon are worth knowing, even if they do not count for this application.
  const columns = rank
    .filter((name) => used.includes(name) || ['cost', 'energy', 'carbon'].includes(name))
    .concat(used.filter((name) => !rank.includes(name)));
  const costs = costScale(
    rows.flatMap(({ score }) => (score?.terms ?? []).filter((term) => isMoney(term.unit)).map((term) => term.raw)),
  );
  const kind = (/** @type {string} */ name) => (used.includes(name) ? 'number' : 'number unused');
  return html`<section aria-labelledby="candidates">
    <h2 id="candidates">Possible clusters</h2>
    <p class="quiet">${strategy === 'borda' ? 'The cluster with the most points wins.' : 'The cluster with the lowest score wins. A score adds up what the application wants little of.'}</p>
    <ul class="terms">${used.map((name) => html`<li key=${name} title=${terms[name]?.means}>
      <i class=${`swatch ${colour(name)}`}></i>${title(name)}</li>`)}</ul>
    <div class="scroll" tabindex="0" role="region" aria-label="Scores"><table class="candidates">
      <thead><tr><th scope="col">Cluster</th><th scope="col" class="bar">Score</th>
        <th scope="col" class="number">Total</th><th scope="col" class="number">Difference</th>
        ${columns.map((name) => html`<th scope="col" class=${kind(name)} title=${terms[name]?.means}>
        ${title(name)}</th>`)}</tr></thead>
      <tbody>${rows.map(({ cluster, score }, place) => {
        const chosen = place === 0 && cluster === own.cluster;
        const mine = new Map((score?.terms ?? []).map((term) => [term.name, term]));
        return html`<tr key=${cluster} class=${chosen ? 'chosen' : ''}>
          <th scope="row"><a data-item href=${link([], { cluster })}>${cluster}</a>
            ${chosen && html`<small>chosen</small>`}</th>
          <td class="bar"><div>${used.map((name) => {
            const value = mine.get(name)?.value ?? 0;
            return value > 0 && html`<i class=${colour(name)} style=${{ width: `${(100 * value) / most}%` }}
              title=${`${title(name)}: ${points(value)}`}></i>`;
          })}</div></td>
          <td class="number">${points(score?.total ?? 0)}</td>
          <td class="number">${chosen ? '' : signedPoints((score?.total ?? 0) - best)}</td>
          ${columns.map((name) => html`<td class=${kind(name)}>
            ${mine.has(name) ? raw(/** @type {Term} */ (mine.get(name)), costs) : ''}</td>`)}
        </tr>`;
      })}</tbody>
    </table></div>
    ${used.includes('uncertain gain') && html`<p class="quiet">Uncertain gain is ${terms['uncertain gain'].means}. It causes no move.</p>`}
    ${columns.length > used.length && html`<p class="quiet">Grey columns do not count for this application.</p>`}
    ${possible.length > COMPARED && html`<p class="quiet">
      ${count(possible.length - COMPARED, 'more cluster is', 'more clusters are')} possible, with worse scores.</p>`}
    ${own.score?.terms?.some((term) => term.source) && html`<details><summary>Where these figures come from</summary>
      <dl class="sources">${own.score.terms.filter((term) => term.source).map((term) => html`<dt>
      ${title(term.name)}</dt><dd>${term.source}</dd>`)}</dl></details>`}
  </section>`;
}

/** @param {{ own: Explained }} properties */
function Refusals({ own }) {
  /** @type {Map<string, Candidate[]>} */
  const groups = new Map();
  for (const other of own.others ?? []) {
    if (other.refused) groups.set(other.refused.filter, [...(groups.get(other.refused.filter) ?? []), other]);
  }
  if (!groups.size) return null;
  const open = parameter('filter');
  return html`<section aria-labelledby="refusals">
    <h2 id="refusals">Impossible clusters</h2>
    <ul class="refusals">${[...groups].sort(([, a], [, b]) => b.length - a.length).map(([filter, refused]) => {
      const binds = own.binding?.find((binding) => binding.filter === filter);
      return html`<li key=${filter}>
        <a data-item href=${here({ filter: open === filter ? '' : filter })} aria-expanded=${open === filter}><b>
          ${number(refused.length)}</b> ${filters[filter] ?? filter} <code>${filter}</code></a>
        ${binds && html`<p class="binds">Without this rule it would run on ${binds.cluster}${binds.costPerHour >= 0.0001 ? `, and cost an estimated ${costDifference(binds.costPerHour, 'less')}` : ''}.</p>`}
        ${open === filter && html`<table class="plain"><tbody>
          ${refused.slice(0, REFUSED).map(({ cluster, refused }) => html`<tr key=${cluster}><th scope="row">
          ${cluster}</th><td><${Text} text=${refused?.message ?? ''} /></td></tr>`)}</tbody></table>
          ${refused.length > REFUSED && html`<p class="quiet">and ${refused.length - REFUSED} more: <code>qonnect explain</code> lists them all.</p>`}`}
      </li>`;
    })}</ul>
  </section>`;
}

/** Says in one sentence why a component is where it is. @param {Explained} own @param {string} component */
function reason(own, component) {
  const next = own.others?.find((other) => other.score);
  if (!own.cluster) return `No cluster can run ${component}. The reasons are below: change one of them.`;
  if (own.stranded)
    return `Its cluster ${own.cluster} is lost, and no other one can run it. Bring the cluster back, or change one of the rules below.`;
  if (!next?.score || !own.score) return `${own.cluster} is the only cluster that can run ${component}.`;
  const uncertain = next.score.terms?.find((term) => term.name === 'uncertain gain')?.value ?? 0;
  if (next.score.total >= own.score.total && next.score.total - uncertain < own.score.total)
    return `${next.cluster} looks better, but that gain rests on uncertain rates or is not expected to last. So ${component} stays.`;
  if (next.score.total < own.score.total)
    return `${next.cluster} would now be better, but not by enough to move ${component}.`;
  return `${own.cluster} is the best cluster for ${component}. On ${next.cluster}, the next best, ${difference(own.score, next.score)}.`;
}

/** Says what would be worse with another score, by the term that makes the largest difference. @param {Score} own @param {Score} other */
function difference(own, other) {
  const mine = new Map((own.terms ?? []).map((term) => [term.name, term]));
  const worse = (other.terms ?? []).map((term) => ({
    name: term.name,
    value: term.value - (mine.get(term.name)?.value ?? 0),
    raw: term.raw - (mine.get(term.name)?.raw ?? 0),
    unit: term.unit,
  }));
  const [most] = worse.sort((a, b) => b.value - a.value);
  if (!most || most.raw <= 0) return `its score would be worse by ${number(Math.abs(other.total - own.total) / 1e6)}`;
  if (isMoney(most.unit)) return `it would cost ${costDifference(most.raw, 'more')}`;
  if (most.unit === 'kWh/h') return `it would draw ${number(most.raw * 1000)} W more`;
  if (most.unit === 'gCO2e/h') return `it would emit ${number(most.raw)} g CO₂e more per hour`;
  if (most.unit === 'ms') return `it would be ${number(most.raw)} ms slower`;
  return `its score would be worse by ${number(Math.abs(other.total - own.total) / 1e6)}`;
}

/** @param {{ application: string, component: string }} properties */
function Component({ application, component }) {
  const placement = placements.value.find((item) => item.application === application && item.component === component);
  const { answer, error, waiting } = /** @type {{ answer: Explanation | null, error: string, waiting: string }} */ (
    useAnswer(
      `/api/explain/${encodeURIComponent(application)}`,
      `${placement?.cluster} ${placement?.moving?.phase} ${minute.value}`,
    )
  );
  const own = answer?.spec.components[component];
  const full = `${application}/${component}`;
  const next = own?.others?.find((other) => other.score);
  return html`<nav class="crumbs" aria-label="Path">
    <a href=${link(['why'])}>Why</a> / <a href=${link(['applications', application])}>${application}</a></nav>
    <h1>Why ${component} ${placement?.stranded ? 'is down' : placement?.cluster ? `runs on ${placement.cluster}` : 'runs nowhere'}</h1>
    ${placement && html`<p class="lead"><${State} state=${componentState(placement)[0]}
      word=${componentState(placement)[1]} />
      ${placement.arrived && html`. Placed there <${Age} at=${placement.arrived.at} /> ago${causes[placement.arrived.cause] && `, because ${causes[placement.arrived.cause]}`}.`}</p>`}
    ${placement?.status?.message && html`<p class="message">
      ${placement.status.reason}: <${Text} text=${placement.status.message} /></p>`}
    ${moment.value !== null && html`<p class="quiet">The scores below are those of now.</p>`}
    ${error && html`<${Failure} message=${error} />`}
    <${Waiting} waiting=${waiting} text="Waiting for the reasons …" />
    ${answer && !own && html`<${Empty} title=${`${application} has no component ${component}`}
      command=${command`qonnect explain ${application}`} />`}
    ${own && html`<p class="answer">${reason(own, component)}</p>
      ${own.waitingMove && html`<p class="message">It should go to ${own.waitingMove.to}: <${Text}
        text=${own.waitingMove.message} />${own.waitingMove.until && html` (until <${Time}
        at=${own.waitingMove.until} />)`}.</p>`}
      ${own.notes?.map((note) => html`<p class="quiet">Note: <${Text} text=${note} />.</p>`)}
      <div class="commands"><${Command} text=${command`qonnect explain ${full}`} />
        ${next && html`<${Command} text=${command`qonnect move ${full} --to ${next.cluster} --dry-run`} />`}</div>
      ${!own.stranded && html`<${Candidates} own=${own} strategy=${answer?.spec.strategy ?? ''} />`}
        <${Refusals} own=${own} />`}`;
}

/** @type {import('./table.js').Column<Placement>[]} */
const columns = [
  {
    name: 'component',
    title: 'Component',
    kind: 'main',
    text: (item) => `${item.application}/${item.component}`,
    cell: (item) => html`<a data-item href=${link(['why', item.application, item.component])}><span class="quiet">
      ${item.application}/</span>${item.component}</a>`,
  },
  { name: 'cluster', title: 'Cluster', text: (item) => item.cluster ?? '' },
  {
    name: 'state',
    title: 'State',
    text: (item) => componentState(item)[1],
    cell: (item) => html`<${State} state=${componentState(item)[0]} word=${componentState(item)[1]} />`,
  },
  {
    name: 'since',
    title: 'There for',
    kind: 'number wide',
    text: (item) => item.arrived?.at ?? '',
    cell: (item) => item.arrived && html`<${Age} at=${item.arrived.at} />`,
  },
];

export function Why() {
  const [, application, component] = parts();
  if (application && component) return html`<${Component} application=${application} component=${component} />`;
  const state = parameter('state');
  const found = placements.value.filter(
    (item) =>
      (!application || item.application === application) &&
      (!state || componentState(item)[0] === state) &&
      matches(`${item.application}/${item.component} ${item.cluster} ${componentState(item)[1]}`),
  );
  const used = new Map(totals.value.filter((total) => total.by === 'component').map((total) => [total.name, total]));
  return html`<h1>Why does it run there?</h1>
    <p class="lead">Choose a component to see which clusters were possible, and what each would cost.</p>
    ${placements.value.length
      ? html`<div class="tools"><${Filter} label="Filter by component, cluster or state" />
        ${state && html`<a class="chip" href=${here({ state: '' })}>Only one state ✕</a>`}</div>
          <${Table} label="Components" items=${found} columns=${[...columns, ...columnsPerHour(found, (item) => used.get(item.key))]} sort="component" />`
      : html`<${Empty} title="No component runs yet" command="qonnect plan">This shows where the components of your checkout would run.<//>`}`;
}
