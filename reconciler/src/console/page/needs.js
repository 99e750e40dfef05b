// What waits for a person, each with the command that helps.
import { brakes, decisions, events, leads, revisions } from './fleet.js';
import { command, count, names, short } from './format.js';
import { clusters, moment, placements } from './moment.js';
import { link } from './route.js';
import { clusterState, components } from './states.js';
import { doubted } from './trust.js';
import { computed } from './vendor.js';

/**
 * Something that a person has to look at.
 * @typedef {{ key: string, state: import('./states.js').State, title: string, detail: string, command: string, to?: string }} Need
 */

/**
 * Makes one need of several clusters or components with the same problem, so that 30 silent clusters are one line.
 * @template T
 * @param {T[]} items
 * @param {(item: T) => Need} single
 * @param {(items: T[]) => Need} several
 * @returns {Need[]}
 */
const gather = (items, single, several) => (items.length > 3 ? [several(items)] : items.map(single));

/** @param {Placement} item */
const full = (item) => `${item.application}/${item.component}`;

/** Returns where a finding is: `apps/shop/application.yaml:14`. @param {Diagnostic} finding */
export const place = (finding) => finding.file + (finding.place ? `:${finding.place.line}` : '');

/** @returns {Need[]} */
function needsOfComponents() {
  const { stranded, homeless, failing, waits } = components.value;
  return [
    ...gather(
      stranded,
      (item) => ({
        key: `stranded/${item.key}`,
        state: 'lost',
        title: `${full(item)} is down`,
        detail: `Its cluster ${item.cluster} is lost, and no other cluster can run it.`,
        command: command`qonnect explain ${full(item)}`,
        to: link(['why', item.application, item.component]),
      }),
      (items) => ({
        key: 'stranded',
        state: 'lost',
        title: `${items.length} components are down`,
        detail: `Their clusters are lost, and no other cluster can run them: ${names(items.map(full))}.`,
        command: command`qonnect explain ${full(items[0])}`,
        to: link(['why'], { state: 'lost' }),
      }),
    ),
    ...gather(
      homeless,
      (item) => ({
        key: `unplaced/${item.key}`,
        state: 'lost',
        title: `${full(item)} runs nowhere`,
        detail: 'No cluster can take it.',
        command: command`qonnect explain ${full(item)}`,
        to: link(['why', item.application, item.component]),
      }),
      (items) => ({
        key: 'unplaced',
        state: 'lost',
        title: `${items.length} components run nowhere`,
        detail: `No cluster can take them: ${names(items.map(full))}.`,
        command: command`qonnect explain ${full(items[0])}`,
        to: link(['why'], { state: 'lost' }),
      }),
    ),
    ...gather(
      failing,
      (item) => ({
        key: `stalled/${item.key}`,
        state: 'stalled',
        title: `${full(item)} does not become Ready`,
        detail: `${item.status?.reason || 'Stalled'} on ${item.cluster}${item.status?.message ? `: ${item.status.message}` : ''}`,
        command: command`qonnect events --app ${full(item)}`,
        to: link(['why', item.application, item.component]),
      }),
      (items) => ({
        key: 'stalled',
        state: 'stalled',
        title: `${items.length} components do not become Ready`,
        detail: names(items.map(full)),
        command: command`qonnect events --app ${items[0].application}`,
        to: link(['why'], { state: 'stalled' }),
      }),
    ),
    ...gather(
      waits,
      (item) => ({
        key: `waits/${item.key}`,
        state: 'moving',
        title: `${full(item)} waits for you to move it`,
        detail: /** @type {string} */ (item.waits),
        command: command`qonnect move ${full(item)} --to CLUSTER --dry-run`,
        to: link(['why', item.application, item.component]),
      }),
      (items) => ({
        key: 'waits',
        state: 'moving',
        title: `${items.length} components with data wait for you to move them`,
        detail: names(items.map(full)),
        command: 'qonnect get moves',
        to: link(['moves']),
      }),
    ),
  ];
}

/** @returns {Need[]} */
function needsOfClusters() {
  /** @param {import('./states.js').State} state */
  const all = (state) => clusters.value.filter((cluster) => clusterState(cluster) === state);
  /** @param {Cluster} cluster */
  const to = (cluster) => link([], { cluster: cluster.name });
  return [
    ...gather(
      all('lost'),
      (cluster) => ({
        key: `cluster/${cluster.name}`,
        state: 'lost',
        title: `${cluster.name} is lost`,
        detail: 'Its agent is silent. Start the cluster again or repair its network, or take it out of the fleet.',
        command: command`qonnect events --cluster ${cluster.name}`,
        to: to(cluster),
      }),
      (lost) => ({
        key: 'clusters/lost',
        state: 'lost',
        title: `${lost.length} clusters are lost`,
        detail: `${names(lost.map((cluster) => cluster.name))}. Start them again, or repair their network.`,
        command: command`qonnect events --cluster ${lost[0].name}`,
        to: link([], { show: 'list', state: 'lost' }),
      }),
    ),
    ...gather(
      all('stalled'),
      (cluster) => ({
        key: `cluster/${cluster.name}`,
        state: 'stalled',
        title: `${cluster.name} cannot apply its release`,
        detail: cluster.stalled ?? '',
        command: command`qonnect reconcile ${cluster.name}`,
        to: to(cluster),
      }),
      (stalled) => ({
        key: 'clusters/stalled',
        state: 'stalled',
        title: `${stalled.length} clusters cannot apply their release`,
        detail: `${stalled[0].name}: ${stalled[0].stalled}`,
        command: command`qonnect reconcile ${stalled[0].name}`,
        to: link([], { show: 'list', state: 'stalled' }),
      }),
    ),
    ...gather(
      all('unknown'),
      (cluster) => ({
        key: `cluster/${cluster.name}`,
        state: 'unknown',
        title: `${cluster.name} has never connected`,
        detail: 'This prints the command that installs its agent.',
        command: command`qonnect cluster add ${cluster.name}`,
        to: to(cluster),
      }),
      (unknown) => ({
        key: 'clusters/unknown',
        state: 'unknown',
        title: `${unknown.length} clusters have never connected`,
        detail: `${names(unknown.map((cluster) => cluster.name))}. This prints the command that installs an agent.`,
        command: command`qonnect cluster add ${unknown[0].name}`,
        to: link([], { show: 'list', state: 'unknown' }),
      }),
    ),
  ];
}

/** @returns {Need[]} */
function needsOfPushes() {
  const branch = events.value.filter((event) => event.reason.startsWith('SpecBranch')).at(-1);
  if (branch?.reason === 'SpecBranchMissing')
    return [
      {
        key: 'branch',
        state: 'stalled',
        title: 'The spec branch does not exist',
        detail: branch.message,
        command: 'qonnect events',
      },
    ];
  const newest = revisions.value.reduce(
    (/** @type {Revision | null} */ last, item) => (last && last.seen > item.seen ? last : item),
    null,
  );
  if (!newest || newest.verdict === 'Accepted') return [];
  const what = { Held: 'is only partly in use', Refused: 'was refused', Waiting: 'waits for your confirmation' }[
    newest.verdict
  ];
  const error = newest.findings?.find((finding) => finding.severity === 'error');
  const held = newest.held?.length
    ? `${names(newest.held)} ${newest.held.length === 1 ? 'stays' : 'stay'} at the last good commit. `
    : '';
  const reason = error
    ? `${place(error)}: ${error.message}${error.help ? `, ${error.help}` : ''}`
    : (newest.message ?? '');
  return [
    {
      key: `revision/${newest.commit}`,
      state: 'stalled',
      title: `Commit ${short(newest.commit)} ${what}`,
      detail: held + reason,
      command: 'qonnect get revisions',
      to: link(['moves']),
    },
  ];
}

/** @returns {Need[]} */
function needsOfDecisions() {
  const last = decisions.value.at(-1)?.outcome;
  const approval = placements.value.filter((item) => item.waitingMove?.waitsFor === 'approval');
  /** @type {Need[]} */
  const found = [];
  if (typeof last === 'object')
    found.push({
      key: 'refused',
      state: 'stalled',
      title: 'The Git server refuses new decisions',
      detail: last.refused,
      command: 'qonnect log',
      to: link(['timeline']),
    });
  if (approval.length)
    found.push({
      key: 'approval',
      state: 'moving',
      title: `${count(approval.length, 'move waits', 'moves wait')} for your approval`,
      detail: `${names(approval.map(full))}. Merge the proposal on the review branch, or delete its branch to refuse it.`,
      command: 'qonnect get moves',
      to: link(['moves']),
    });
  return found;
}

/** A feed is a problem from its event until no rate is stale. @returns {Need[]} */
function needsOfFeeds() {
  const last = new Map(
    events.value.filter((event) => event.reason.startsWith('Feed')).map((event) => [event.regarding, event]),
  );
  const failing = [...last.values()].filter((event) => event.reason === 'FeedStale');
  if (!failing.length || !doubted.value.some((rate) => rate.trust === 'stale')) return [];
  return failing.map((event) => ({
    key: `feed/${event.regarding}`,
    state: 'suspect',
    title: `The feed ${event.regarding.slice(event.regarding.indexOf('/') + 1)} is stale`,
    detail: event.message,
    command: 'qonnect get rates',
    to: link(['cost'], { q: 'stale' }),
  }));
}

/** The brake that freezes all moves. @type {{ readonly value: Brake | undefined }} */
export const brake = computed(() => brakes.value.find((item) => !item.released));

/** @returns {Need[]} */
function needsOfLeads() {
  const group = leads.value;
  const voters = group.filter((lead) => lead.role !== 'Learner');
  const silent = group.filter((lead) => lead.answers === false);
  const spare = Math.ceil(voters.length / 2) - 1 - voters.filter((lead) => lead.answers === false).length;
  if (voters.length && !voters.some((lead) => lead.role === 'Leader'))
    return [
      {
        key: 'leader',
        state: 'lost',
        title: 'The leads have no leader',
        detail: 'Applications go on running, but nothing new is decided until a majority of the leads is up.',
        command: 'qonnect raft status',
      },
    ];
  return silent.map((lead) => ({
    key: `lead/${lead.name}`,
    state: 'lost',
    title: `${lead.name} does not answer the other leads`,
    detail: `Start it again. ${spare > 0 ? 'The others go on deciding.' : 'The others go on deciding, but if one more of them fails, nothing new is decided.'}`,
    command: 'qonnect raft status',
  }));
}

/** Everything that waits for a person, the most urgent first. */
export const needs = computed(() =>
  moment.value !== null
    ? [...needsOfComponents(), ...needsOfClusters()]
    : [
        ...needsOfLeads(),
        ...needsOfComponents(),
        ...needsOfClusters(),
        ...needsOfPushes(),
        ...needsOfDecisions(),
        ...needsOfFeeds(),
      ],
);
