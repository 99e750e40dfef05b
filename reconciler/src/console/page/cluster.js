// One cluster: its state, what runs there, and what a person can do with it.
import { command, count, millis } from './format.js';
import { clusterState, componentState, states } from './states.js';
import { byCluster, moment } from './moment.js';
import { Age, Command, State, Text, Time } from './parts.js';
import { ClusterRates } from './rates.js';
import { here, link } from './route.js';
import { html } from './vendor.js';

/** The components that are listed before the link to all. */
const LISTED = 12;

/** @param {{ cluster: Cluster }} properties */
export function ClusterDetails({ cluster }) {
  const state = clusterState(cluster);
  const there = byCluster.value.get(cluster.name) ?? [];
  const behind = cluster.wanted && cluster.applied && cluster.wanted.generation > cluster.applied.generation;
  const { cpu, memory } = cluster.capacity;
  return html`<section class="details" aria-labelledby="cluster">
    <div class="heading"><h2 id="cluster">${cluster.name}</h2>
      <a class="close" href=${here({ cluster: '' })} aria-label="Close">✕</a></div>
    <p><${State} state=${state} word=${states[state].word} /> for <${Age}
      at=${cluster.since} />: ${states[state].means}.</p>
    ${cluster.stalled && html`<p class="message"><${Text} text=${cluster.stalled} /></p>`}
    ${cluster.maintenance && millis(cluster.maintenance) > Date.now() && html`<p>Under maintenance until <${Time}
      at=${cluster.maintenance} />.</p>`}
    <dl class="facts">
      <dt>Tier</dt><dd>${cluster.tier}</dd>
      <dt>Region</dt><dd>${cluster.region ?? 'not set'}</dd>
      <dt>Nodes</dt><dd>${cluster.nodes}</dd>
      <dt>Room for pods</dt><dd>${cpu} CPU, ${gibibytes(memory)}</dd>
      <dt>Release</dt><dd>${cluster.applied ? html`${cluster.applied.generation}${behind ? `, and ${cluster.wanted?.generation} is on its way` : ', up to date'}` : 'none yet'}</dd>
      <dt>Kubernetes</dt><dd>${cluster.kubernetesVersion || 'not known'}</dd>
      <dt>Agent</dt><dd>${cluster.agentVersion || 'not known'}</dd>
    </dl>
    <h3>${there.length ? count(there.length, 'component') : 'No components'}</h3>
    <ul class="components">${there.slice(0, LISTED).map((item) => {
      const [health, word] = componentState(item);
      return html`<li key=${item.key}><a data-item href=${link(['why', item.application, item.component])}>
        ${item.application}/${item.component}</a> <${State} state=${health} word=${word} /></li>`;
    })}</ul>
    ${there.length > LISTED && html`<a class="more" href=${link(['why'], { q: cluster.name })}>Show all ${there.length}</a>`}
    ${moment.value === null && html`<${ClusterRates} cluster=${cluster.name} />`}
    ${moment.value === null && html`<h3>What you can do</h3>
      <ul class="actions">
        <li><a data-item href=${link(['what-if'], { drain: cluster.name })}>See what would move if you drained it</a></li>
        ${state === 'lost' && html`<li>If you have switched it off, say so. Then components that must not run twice start elsewhere <${Command} text=${command`qonnect fence ${cluster.name} --push`} /></li>`}
        ${cluster.cordon
          ? html`<li>Let it take components again <${Command} text=${command`qonnect uncordon ${cluster.name} --push`} /></li>`
          : html`<li>Move all components away <${Command} text=${command`qonnect drain ${cluster.name} --push`} /></li>
              <li>Keep new components away <${Command} text=${command`qonnect cordon ${cluster.name} --push`} /></li>`}
        <li>See what happened there <${Command} text=${command`qonnect events --cluster ${cluster.name}`} /></li>
      </ul>`}
  </section>`;
}

/** Returns an amount of memory in GiB, from the notation of Kubernetes. @param {string | number | undefined} quantity */
function gibibytes(quantity) {
  const [, value, unit] = /^([\d.]+)([KMGT]i)?$/.exec(String(quantity)) ?? [];
  if (!value) return String(quantity ?? 'memory not known');
  const power = { Ki: 2, Mi: 1, Gi: 0, Ti: -1 }[unit] ?? 3;
  return `${(Number(value) / 1024 ** power).toFixed(1)} GiB`;
}
