// Applications: where the components of one run, which calls which, and how long that takes.
import { amounts } from './amounts.js';
import { useAnswer } from './ask.js';
import { applications, totals } from './fleet.js';
import { command, count, names, number, short } from './format.js';
import { Graph, calls } from './graph.js';
import { byName, placements } from './moment.js';
import { place } from './needs.js';
import { Command, Empty, Failure, Figure, Glyph, State, Text, Waiting } from './parts.js';
import { link, parts } from './route.js';
import { Filter, Table, columnsPerHour, matches } from './table.js';
import { computed, html } from './vendor.js';

/** @param {Application} application @returns {[string, string]} */
function stateOf(application) {
  if (application.stale) return ['suspect', 'Silent'];
  if (application.health === 'Stalled') return ['stalled', 'Stalled'];
  if (application.componentsReady < application.components) return ['unknown', 'Starting'];
  if (application.suspended) return ['moving', 'Suspended'];
  return application.health ? ['ready', 'Ready'] : ['unknown', 'Not placed'];
}

/** Returns the objectives with their shares: `cost (67 %) and carbon (33 %)`. @param {Application} application */
function wants({ objectives }) {
  const weighed = Object.entries(objectives)
    .filter(([, weight]) => weight > 0)
    .sort(([, a], [, b]) => b - a);
  const sum = weighed.reduce((sum, [, weight]) => sum + weight, 0);
  return names(
    weighed.map(([name, weight]) => (weighed.length > 1 ? `${name} (${Math.round((100 * weight) / sum)} %)` : name)),
    4,
  );
}

/** What each application uses per hour. */
const sums = computed(
  () => new Map(totals.value.filter((total) => total.by === 'application').map((total) => [total.name, total])),
);

/** @param {{ calls: import('./graph.js').Call[] }} properties */
const Calls = ({ calls }) => html`<section aria-labelledby="calls"><h2 id="calls">Calls</h2>
  <table class="plain calls"><thead><tr><th scope="col">Caller</th><th scope="col">Calls</th>
    <th scope="col" class="number">Round trip</th><th scope="col" class="number">Allowed</th></tr></thead>
  <tbody>${calls.map((call) => html`<tr key=${`${call.from} ${call.to}`}><th scope="row">${call.from}</th><td>
    ${call.to}</td>
    <td class="number">${call.late && html`<${Glyph} state="suspect" /> `}${call.measured === undefined ? 'not measured' : `${number(call.measured)} ms`}${call.late && ' too long'}</td>
    <td class="number">${call.allowed === undefined ? 'any' : `${number(call.allowed)} ms`}</td></tr>`)}</tbody></table></section>`;

/** @param {{ name: string }} properties */
function One({ name }) {
  const application = applications.value.find((item) => item.name === name);
  const mine = placements.value.filter((item) => item.application === name);
  const { answer, error, waiting } = /** @type {{ answer: Details | null, error: string, waiting: string }} */ (
    useAnswer(
      `/api/applications/${encodeURIComponent(name)}`,
      `${application?.commit} ${mine.map((item) => item.cluster)}`,
    )
  );
  const total = sums.value.get(name);
  if (!application && !mine.length) return html`<${Empty} whole title=${`There is no application ${name}`}
    command="qonnect get apps"><a href=${link(['applications'])}>See all applications</a><//>`;
  const all = calls(answer);
  const before = Object.entries(application?.ranBefore ?? {}).map(([component, cluster]) => `${cluster} for ${component}`);
  return html`<nav class="crumbs" aria-label="Path"><a href=${link(['applications'])}>Applications</a></nav>
    <h1>${name}</h1>
    ${application && html`<p class="lead"><${State} state=${stateOf(application)[0]}
      word=${stateOf(application)[1]} /> at commit <code>${short(application.commit)}</code>.${' '}
      ${wants(application) && html`Its clusters are chosen by ${wants(application)}.`}</p>`}
    ${application?.held && html`<p class="message">The newest commit has an error, so the application stays at the last good one. <${Command} text="qonnect get revisions" /></p>`}
    <dl class="figures">
      <${Figure} name="Components Ready" value=${number(application?.componentsReady ?? 0)}
        unit=${`of ${application?.components ?? mine.length}`} />
      ${total && Object.entries(amounts([total.cost])).map(([key, { title, unit, of }]) => html`<${Figure} name=${title}
        value=${number(of(total[/** @type {keyof PerHour} */ (key)]))} unit=${unit} />`)}
    </dl>
    ${error && html`<${Failure} message=${error} />`}
    <${Waiting} waiting=${waiting} text="Waiting for the calls between components …" />
    ${(answer?.findings ?? []).map((finding) => html`<p class="message" key=${finding.message}><code>
      ${place(finding)}</code> <${Text} text=${finding.message} />
      ${finding.help && html`: <${Text} text=${finding.help} />`}</p>`)}
    <${Graph} placements=${mine} calls=${all} clusters=${byName.value} />
    ${all.length > 0 && html`<${Calls} calls=${all} />`}
    <section aria-labelledby="do"><h2 id="do">What you can do</h2><ul class="actions">
      ${mine[0] && html`<li>Print its address <${Command} text=${command`qonnect address ${name}`} /></li>`}
      <li>See what happened to it <${Command} text=${command`qonnect events --app ${name}`} /></li>
      ${before.length > 0 && html`<li>Go back to ${names(before, 4)}, where all of it was Ready before
        ${' '}<${Command} text=${command`qonnect rollback ${name} --push`} /></li>`}
    </ul></section>`;
}

/** @type {import('./table.js').Column<Application>[]} */
const columns = [
  {
    name: 'name',
    title: 'Application',
    kind: 'main',
    text: (item) => item.name,
    cell: (item) => html`<a data-item href=${link(['applications', item.name])}>${item.name}</a>`,
  },
  {
    name: 'state',
    title: 'State',
    text: (item) => stateOf(item)[1],
    cell: (item) => html`<${State} state=${stateOf(item)[0]} word=${stateOf(item)[1]} />`,
  },
  {
    name: 'components',
    title: 'Ready',
    kind: 'number',
    text: (item) => item.componentsReady,
    cell: (item) => `${item.componentsReady} of ${item.components}`,
  },
];

export function Applications() {
  const [, name] = parts();
  if (name) return html`<${One} name=${name} />`;
  const found = applications.value.filter((item) => matches(`${item.name} ${item.namespace} ${stateOf(item)[1]}`));
  return html`<h1>${count(applications.value.length, 'application')}</h1>
    ${applications.value.length
      ? html`<div class="tools"><${Filter} label="Filter applications" /></div>
        <${Table} label="Applications" items=${found} columns=${[...columns, ...columnsPerHour(found, (item) => sums.value.get(item.name))]} sort="name" />`
      : html`<${Empty} title="No application runs yet" command="qonnect validate">Add one to the folder <code>apps</code> of your repository, check it, and push it.<//>`}`;
}
