// Now: what is wrong, how widely, and who must act.
import { amounts } from './amounts.js';
import { ClusterDetails } from './cluster.js';
import { decisions, totals } from './fleet.js';
import { millis, names, number } from './format.js';
import { FleetMap } from './map.js';
import { byCluster, byName, clusters, moment, placements } from './moment.js';
import { needs } from './needs.js';
import { Command, Empty, Figure, Glyph, Text, Time } from './parts.js';
import { here, link, parameter } from './route.js';
import { components } from './states.js';
import { complaint, doubt } from './trust.js';
import { html } from './vendor.js';
import { verdict } from './verdict.js';

/** The needs that are shown before a user asks for all. */
const FIRST = 4;
/** The moves beside the map. */
const LATEST = 8;

function Verdict() {
  const { state, text, more } = verdict();
  return html`<div class=${`verdict is-${state}`}><${Glyph} state=${state} /><div><h1>${text}</h1>${more && html`<p>
    <${Text} text=${more} /></p>`}</div></div>`;
}

/** Returns a link to the rates if an amount of the fleet rests on a guessed or stale one. @param {keyof PerHour} amount */
function caveat(amount) {
  const rate = doubt(amount, byCluster.value);
  return rate && html`<a class="doubt" href=${link(['cost'], { q: rate.trust })} title=${complaint(rate)}>
    ${rate.trust === 'stale' ? 'stale rates' : 'guessed rates'}</a>`;
}

function Figures() {
  const ready = clusters.value.filter((cluster) => cluster.status === 'Ready').length;
  const fleet = totals.value.find((total) => total.by === 'fleet');
  return html`<dl class="figures">
    <${Figure} name="Clusters Ready" value=${number(ready)} unit=${`of ${number(clusters.value.length)}`} />
    <${Figure} name="Components Ready" value=${number(components.value.ready.length)}
      unit=${`of ${number(placements.value.length)}`} />
    ${fleet && moment.value === null && Object.entries(amounts([fleet.cost])).map(([key, { title, unit, of }]) => html`<${Figure}
      name=${title} value=${number(of(fleet[/** @type {keyof PerHour} */ (key)]))} unit=${unit}
      note=${caveat(/** @type {keyof PerHour} */ (key))} />`)}
  </dl>`;
}

function Needs() {
  const all = needs.value;
  const shown = parameter('needs') ? all : all.slice(0, FIRST);
  if (!all.length) return null;
  return html`<section class="needs" aria-labelledby="needs">
    <h2 id="needs">${moment.value === null ? 'What needs you' : 'What was wrong'}</h2>
    <ul>${shown.map((need) => html`<li key=${need.key}>
      <${Glyph} state=${need.state} />
      <div><h3>${need.to ? html`<a data-item href=${need.to}>${need.title}</a>` : need.title}</h3><p>
        <${Text} text=${need.detail} /></p><${Command} text=${need.command} /></div>
    </li>`)}</ul>
    ${all.length > FIRST && html`<a class="more" href=${here({ needs: parameter('needs') ? '' : 'all' })}>
      ${parameter('needs') ? 'Show less' : `Show ${all.length - FIRST} more`}</a>`}
  </section>`;
}

/**
 * Returns the moves of a decision. Components that go the same way for the same reason are one move.
 * @param {Decision} decision
 */
function together({ time = '', commit, changes = [] }) {
  /** @type {Map<string, Change & { key: string, time: string, components: string[] }>} */
  const moves = new Map();
  for (const change of changes) {
    const key = JSON.stringify([commit, change.application, change.from, change.to, change.reason]);
    const move = moves.get(key);
    if (move) move.components.push(change.component);
    else moves.set(key, { ...change, key, time, components: [change.component] });
  }
  return [...moves.values()];
}

function Latest() {
  const until = moment.value ?? Infinity;
  const moves = decisions.value
    .filter((decision) => decision.outcome === 'published' && decision.time && millis(decision.time) <= until)
    .sort((a, b) => millis(b.time) - millis(a.time))
    .flatMap(together)
    .slice(0, LATEST);
  return html`<section class="latest" aria-labelledby="latest">
    <h2 id="latest">Latest moves</h2>
    ${moves.length
      ? html`<ol>${moves.map((move) => html`<li key=${move.key}>
          <${Time} at=${move.time} />
          <div><a data-item href=${link(['why', move.application, move.components[0]])}>${names(move.components)}</a>
            <span class="way">${move.from ? html`${move.from} → ${move.to ?? 'nowhere'}` : html`→ ${move.to}`}</span>
            ${move.reason && html`<small><${Text} text=${move.reason} /></small>`}</div>
        </li>`)}</ol>`
      : html`<p class="quiet">No component has been placed yet.</p>`}
  </section>`;
}

export function Now() {
  if (!clusters.value.length) {
    return html`<${Empty} whole title="The fleet has no clusters yet" command="qonnect cluster add NAME --tier edge --push">
      Describe the first one in your repository. The command also prints how the cluster joins.
    <//>`;
  }
  const cluster = byName.value.get(parameter('cluster'));
  return html`<div class="top"><${Verdict} /><${Figures} /></div>
    <div class="split">
      <div class="first">${cluster ? html`<${ClusterDetails} cluster=${cluster} />` : html`<${Needs} />`}</div>
      <${FleetMap} />
      <div class="last">${!cluster && html`<${Latest} />`}</div>
    </div>`;
}
