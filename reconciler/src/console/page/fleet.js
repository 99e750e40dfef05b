// Everything that the server has said about the fleet, as signals. Views read it, and only this module changes it.
import { batch, computed, signal } from './vendor.js';

/** @type {(keyof Lists)[]} */
const names = [
  'clusters',
  'applications',
  'placements',
  'leads',
  'brakes',
  'revisions',
  'decisions',
  'events',
  'totals',
  'rates',
];

const known = new Map(names.map((name) => [name, { items: new Map(), version: signal(0), arrived: signal(false) }]));

/** What is known of one list. @param {keyof Lists} name */
const list = (name) =>
  /** @type {{ items: Map<string, any>, version: { value: number }, arrived: { value: boolean } }} */ (known.get(name));

/**
 * Returns a list as a signal, which changes when the server says so.
 * @template {keyof Lists} N
 * @param {N} name
 * @returns {{ readonly value: Lists[N][] }}
 */
function live(name) {
  const { items, version } = list(name);
  return computed(() => (void version.value, [...items.values()]));
}

export const liveClusters = live('clusters');
export const livePlacements = live('placements');
export const applications = live('applications');
export const leads = live('leads');
export const brakes = live('brakes');
export const revisions = live('revisions');
export const decisions = live('decisions');
export const events = live('events');
export const totals = live('totals');
export const rates = live('rates');

/** Such as `USD`. Empty if the fleet names none, or if the leads are older than 0.4.0. */
export const currency = computed(() => totals.value.find((total) => total.by === 'fleet')?.currency ?? '');

/** True once the server has sent every list that the first view needs. */
export const loaded = computed(() =>
  ['clusters', 'placements', 'applications'].every((name) => list(/** @type {keyof Lists} */ (name)).arrived.value),
);

/** Whether the server hears a lead. @type {{ value: LeadConnection | null }} */
export const leadConnection = signal(null);

/** Since when the browser has not heard the server, in milliseconds. `null` while it does. @type {{ value: number | null }} */
export const serverLost = signal(null);

/** Since when nothing new has arrived, and why. `null` while everything is current. */
export const old = computed(() => {
  if (serverLost.value !== null) return { since: serverLost.value, server: true, message: '' };
  const lead = leadConnection.value;
  return lead && !lead.reached ? { since: lead.since, server: false, message: lead.message } : null;
});

/**
 * Takes messages over, so that each view is drawn once for all of them.
 * @param {ListMessage[]} messages
 */
export function take(messages) {
  batch(() => {
    for (const { list: name, complete, changed, deleted } of messages) {
      if (!known.has(name)) continue;
      const { items, version, arrived } = list(name);
      if (complete) items.clear();
      for (const key of deleted) items.delete(key);
      for (const item of changed) items.set(item.key, item);
      version.value += 1;
      arrived.value = true;
    }
  });
}
