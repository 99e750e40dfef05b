// What if: what would move, and what it would cost, if a cluster were drained, lost or had another price.
import { amounts } from './amounts.js';
import { useAnswer } from './ask.js';
import { currency, leadConnection } from './fleet.js';
import { command, count, minute, number, signed } from './format.js';
import { byCluster, clusters } from './moment.js';
import { Command, Empty, Failure, Glyph, Text, Waiting } from './parts.js';
import { go, here, link, url } from './route.js';
import { Table } from './table.js';
import { html, useState } from './vendor.js';

/** @typedef {'drain' | 'lose' | 'price'} Kind */

/** @type {Record<Kind, string>} */
const kinds = { drain: 'Drain', lose: 'Lose', price: 'Change the price of' };

/** How `qonnect plan --what-if` writes each change. @type {Record<Kind, string>} */
const words = { drain: 'drain cluster=', lose: 'lose cluster=', price: 'price ' };

/** Returns the changes in the address: `drain=fog-1`, `price=cloud-1=0.2`. @returns {{ kind: Kind, value: string, name: string, price: string }[]} */
const changes = () =>
  [...url.value.searchParams]
    .filter(([kind]) => kind in kinds)
    .map(([kind, value]) => {
      const cut = kind === 'price' ? value.lastIndexOf('=') : value.length;
      return { kind: /** @type {Kind} */ (kind), value, name: value.slice(0, cut), price: value.slice(cut + 1) };
    });

/** Returns the link to the same question with one change more or less. @param {Kind} kind @param {string} value @param {boolean} add */
function change(kind, value, add) {
  const others = url.value.searchParams.getAll(kind).filter((other) => other !== value);
  return here({ [kind]: add ? [...others, value] : others });
}

function Form() {
  const [kind, setKind] = useState(/** @type {Kind} */ ('drain'));
  const [problem, tell] = useState('');
  /** @param {SubmitEvent} event */
  const submit = (event) => {
    event.preventDefault();
    const form = /** @type {HTMLFormElement} */ (event.target);
    const data = new FormData(form);
    const name = String(data.get('cluster')).trim();
    if (!clusters.value.some((cluster) => cluster.name === name))
      return tell(name ? `There is no cluster ${name}.` : 'Enter the name of a cluster.');
    tell('');
    go(change(kind, kind === 'price' ? `${name}=${data.get('price')}` : name, true));
    form.reset();
  };
  return html`<form class="tools" onSubmit=${submit}>
    <select class="field" aria-label="Change" value=${kind} onChange=${(/** @type {Event} */ event) => setKind(/** @type {Kind} */ (/** @type {HTMLSelectElement} */ (event.target).value))}>
      ${Object.entries(kinds).map(([value, title]) => html`<option value=${value}>${title}</option>`)}
    </select>
    <input class="field" name="cluster" list="clusters" data-filter placeholder="Cluster" aria-label="Cluster"
      autocomplete="off" />
    <datalist id="clusters">${clusters.value.map((cluster) => html`<option key=${cluster.name}
      value=${cluster.name} />`)}</datalist>
    ${kind === 'price' && html`<label>to <input class="field short-field" name="price" type="number" min="0" step="any"
      value="0.1" required /> ${currency.value} for a node and hour</label>`}
    <button class="button" type="submit">Show</button>
    ${problem && html`<span role="alert">${problem}</span>`}
  </form>`;
}

/** The totals before and after, side by side. @param {{ report: PlanReport }} properties */
function Totals({ report: { before, after } }) {
  const rows = [
    ...Object.entries(amounts([before.cost, after.cost])).map(([key, { title, unit, of }]) => ({
      title,
      unit,
      was: of(before[/** @type {keyof PerHour} */ (key)]),
      is: of(after[/** @type {keyof PerHour} */ (key)]),
    })),
    { title: 'Round trips', unit: 'ms in all', was: before.latency, is: after.latency },
  ];
  return html`<dl class="figures">${rows.map(({ title, unit, was, is }) => {
    const share = Math.round((100 * (is - was)) / was);
    // A percentage of a tiny base says nothing.
    const change = share > 100 ? `${signed(is - was)} ${unit}` : share ? `${signed(share)} %` : 'no change';
    return html`<div class="figure" key=${title}><dt>${title}</dt><dd><span>${number(was)} →</span> <b>
      ${number(is)}</b> ${unit}<small>${change}</small></dd></div>`;
  })}</dl><p class="quiet">These are estimates from the plan.</p>`;
}

/** @type {import('./table.js').Column<PlanReport['components'][number] & { key: string }>[]} */
const columns = [
  {
    name: 'component',
    title: 'Component',
    kind: 'main',
    text: (item) => item.key,
    cell: (item) => html`<a data-item href=${link(['why', item.application, item.component])}>${item.key}</a>`,
  },
  { name: 'from', title: 'From', text: (item) => item.from ?? '' },
  {
    name: 'to',
    title: 'To',
    text: (item) => item.to ?? 'no place',
    cell: (item) => item.to ?? html`<span class="state is-lost"><${Glyph} state="lost" />no place</span>`,
  },
  {
    name: 'reason',
    title: 'Why',
    kind: 'wide reason',
    text: (item) => item.reason,
    cell: (item) => html`<${Text} text=${item.reason} />`,
  },
];

/** @param {{ report: PlanReport }} properties */
function Answer({ report }) {
  const changed = report.components
    .filter((line) => line.change !== 'stay')
    .map((line) => ({ ...line, key: `${line.application}/${line.component}` }));
  const homeless = changed.filter((line) => line.change === 'unplaced');
  const moves = changed.length - homeless.length;
  // Those without a place matter most.
  const sorted = [...homeless, ...changed.filter((line) => line.change !== 'unplaced')];
  const text = !changed.length
    ? 'Nothing would move.'
    : [
        moves && `${count(moves, 'component')} would move`,
        homeless.length && `${count(homeless.length, 'component')} would have no place`,
      ]
        .filter(Boolean)
        .join(', and ') + '.';
  return html`<p class="answer" role="status">${homeless.length > 0 && html`<${Glyph} state="lost" /> `}${text}</p>
    <${Totals} report=${report} />
    ${changed.length > 0 && html`<${Table} label="Components that would move" items=${sorted} columns=${columns} />`}
    ${(report.notes ?? []).length > 0 && html`<details><summary>
      ${count(report.notes?.length ?? 0, 'note')} about prices and other figures</summary><ul class="notes">
      ${report.notes?.map((note) => html`<li><${Text} text=${note} /></li>`)}</ul></details>`}`;
}

/** How to make the change real. @param {{ asked: ReturnType<typeof changes> }} properties */
function Next({ asked }) {
  const lead = leadConnection.value?.lead ?? 'http://127.0.0.1:7480';
  return html`<section aria-labelledby="next"><h2 id="next">How to do it</h2><ul class="actions">
    ${asked.map(({ kind, name, value }) => html`<li key=${kind + value}>${
    kind === 'drain' ? html`Drain ${name} <${Command} text=${command`qonnect drain ${name} --push`} />`
    : kind === 'lose' ? html`Ask the same in your checkout, before you push a change <${Command}
      text=${command`qonnect plan --snapshot ${lead} --what-if ${`lose cluster=${name}`}`} />`
    : html`Write the price of ${name} into your repository, then see what that moves <${Command}
      text=${command`qonnect plan --snapshot ${lead}`} />`}</li>`)}</ul></section>`;
}

/** Offers the clusters on which most components run. */
function Suggestions() {
  const busy = [...byCluster.value].sort(([, a], [, b]) => b.length - a.length).slice(0, 3);
  if (!busy.length) return html`<${Empty} title="No component runs yet"
    command="qonnect plan">This shows where the components of your checkout would run.<//>`;
  return html`<section aria-labelledby="begin"><h2 id="begin">Begin with one of these</h2><ul class="actions">
    ${busy.map(([name, there]) => html`<li key=${name}>
    <a data-item href=${here({ drain: name })}>Drain ${name}</a>, on which ${count(there.length, 'component runs', 'components run')}</li>`)}</ul></section>`;
}

export function WhatIf() {
  const asked = changes();
  const query = asked.map(({ kind, value }) => `change=${encodeURIComponent(words[kind] + value)}`).join('&');
  const { answer, error, waiting } = /** @type {{ answer: PlanReport | null, error: string, waiting: string }} */ (
    useAnswer(query && `/api/what-if?${query}`, minute.value)
  );
  return html`<h1>What would happen if …</h1>
    <p class="lead">This only plans. Nothing changes in the fleet.</p>
    <${Form} />
    ${asked.length > 0 && html`<ul class="chips" aria-label="Changes">
      ${asked.map(({ kind, name, price, value }) => html`<li key=${kind + value}>
      <a class="chip" href=${change(kind, value, false)} aria-label=${`Remove: ${kinds[kind]} ${name}`}>
      ${kinds[kind]} ${name}${price && ` to ${`${price} ${currency.value}`.trim()} an hour`} <span aria-hidden="true">✕</span></a></li>`)}</ul>`}
    ${error && html`<${Failure} message=${error} />`}
    <${Waiting} waiting=${waiting} text="Planning …" />
    ${answer && html`<${Answer} report=${answer} /><${Next} asked=${asked} />`}
    ${!asked.length && html`<${Suggestions} />`}`;
}
