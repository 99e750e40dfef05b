// Which rates are guessed or stale, and which figures rest on them.
import { rates } from './fleet.js';
import { computed } from './vendor.js';

/** @param {Rate} rate */
export const isDoubted = (rate) => rate.trust === 'guess' || rate.trust === 'stale';

export const doubted = computed(() => rates.value.filter(isDoubted));

/** The rates that each amount is computed from. @type {Record<keyof PerHour, Rate['rate'][]>} */
const inputs = {
  cost: ['price', 'electricity'],
  energy: ['power'],
  carbon: ['power', 'pue', 'gridIntensity'],
};

/** The clusters that pay for electricity, so that their cost also rests on power and PUE. */
const metered = computed(
  () => new Set(rates.value.filter((rate) => rate.rate === 'electricity').map((rate) => rate.cluster)),
);

/**
 * Returns a guessed or stale rate that an amount of some clusters rests on, if there is one.
 * @param {keyof PerHour} amount @param {{ has: (cluster: string) => boolean }} clusters
 */
export const doubt = (amount, clusters) =>
  doubted.value.find(
    ({ rate, cluster }) =>
      clusters.has(cluster) &&
      (inputs[amount].includes(rate) ||
        (amount === 'cost' && (rate === 'power' || rate === 'pue') && metered.value.has(cluster))),
  );

/** @type {Record<Rate['rate'], string>} */
const nouns = {
  price: 'price',
  electricity: 'electricity price',
  power: 'power',
  pue: 'PUE',
  gridIntensity: 'grid intensity',
};

/** @param {Rate} rate */
export const noun = (rate) => nouns[rate.rate] ?? rate.rate;

/** Returns `the price of fog-1 is a guess`. @param {Rate} rate @param {string} [clusters] */
export const complaint = (rate, clusters = rate.cluster) =>
  `the ${noun(rate)} of ${clusters} is ${rate.trust === 'stale' ? 'stale' : 'a guess'}`;
