// Money, power and carbon with their units.
import { currency } from './fleet.js';
import { number } from './format.js';

/** The hours of an average month, as cloud providers bill them. */
export const MONTH = 730;
/** Costs below this for an hour are shown by the month. */
const HOURLY_MIN = 0.01;

const cents = new Intl.NumberFormat('en', { minimumFractionDigits: 2, maximumFractionDigits: 2 });

/** Returns a sum of money, such as `12.30 USD`. @param {number} value */
export const money = (value) =>
  `${value >= 0.1 && value < 1000 ? cents.format(value) : number(value)} ${currency.value}`.trim();

/**
 * Returns one period for costs that stand beside each other: the month if one of them is too small for the hour.
 * @param {number[]} costs Each for an hour.
 * @returns {{ period: string, unit: string, of: (value: number) => number }}
 */
export function costScale(costs) {
  const monthly = costs.some((cost) => cost !== 0 && Math.abs(cost) < HOURLY_MIN);
  const period = monthly ? 'month' : 'hour';
  return {
    period,
    unit: currency.value ? `${currency.value}/${monthly ? 'month' : 'h'}` : `per ${period}`,
    of: (value) => (monthly ? value * MONTH : value),
  };
}

/** Returns `1.28 USD more per month`. @param {number} cost The difference for an hour. @param {'more' | 'less'} word */
export function costDifference(cost, word) {
  const { period, of } = costScale([cost]);
  return [number(of(cost)), currency.value, word, 'per', period].filter(Boolean).join(' ');
}

/**
 * Returns the three amounts that QONNECT adds up, each with the unit that people use for it.
 * @param {number[]} costs The costs for an hour that will be shown.
 * @returns {Record<keyof PerHour, { title: string, unit: string, of: (value: number) => number }>}
 */
export const amounts = (costs) => ({
  cost: { title: 'Cost', ...costScale(costs) },
  energy: { title: 'Power', unit: 'W', of: (value) => value * 1000 },
  carbon: { title: 'Carbon', unit: 'g CO₂e/h', of: (value) => value },
});

/** Writes what was used over a time. Energy is in kWh, carbon in g. @type {Record<keyof PerHour, (value: number) => string>} */
export const summed = {
  cost: money,
  energy: (value) => (value < 1 ? `${number(value * 1000)} Wh` : `${number(value)} kWh`),
  carbon: (value) =>
    `${value < 1e3 ? `${number(value)} g` : value < 1e6 ? `${number(value / 1e3)} kg` : `${number(value / 1e6)} t`} CO₂e`,
};
