// A line over time, beside what it would have been.
import { clock, number } from './format.js';
import { html, uPlot, useEffect, useRef, useState } from './vendor.js';

const HEIGHT = 160;

/** Draws a short line above the axis for each moment. @param {uPlot} chart @param {number[]} times @param {string} colour */
function mark(chart, times, colour) {
  const { ctx, bbox } = chart;
  ctx.fillStyle = colour;
  for (const time of times) {
    const left = chart.valToPos(time / 1000, 'x', true);
    if (left >= bbox.left)
      ctx.fillRect(left, bbox.top + bbox.height - 9 * devicePixelRatio, devicePixelRatio, 9 * devicePixelRatio);
  }
}

/**
 * @param {{ label: string, samples: import('./cost.js').Moment[], value: (sample: import('./cost.js').Moment) => number, other?: (sample: import('./cost.js').Moment) => number | undefined, marks: number[] }} properties
 * `other` is drawn dashed. `marks` are moments to mark on the axis, in milliseconds.
 */
export function Chart({ label, samples, value, other, marks }) {
  const box = useRef(/** @type {HTMLElement | null} */ (null));
  const [at, point] = useState(/** @type {number | null} */ (null));
  const [theme, redraw] = useState(0);
  // A canvas inherits no colours.
  useEffect(() => {
    const dark = matchMedia('(prefers-color-scheme: dark)');
    const change = () => redraw((count) => count + 1);
    dark.addEventListener('change', change);
    return () => dark.removeEventListener('change', change);
  }, []);
  useEffect(() => {
    const element = /** @type {HTMLElement} */ (box.current);
    const {
      color: text,
      borderTopColor: grid,
      textDecorationColor: line,
      columnRuleColor: dashed,
      fontFamily,
    } = getComputedStyle(element);
    const axis = {
      stroke: text,
      font: `11.5px ${fontFamily}`,
      grid: { stroke: grid, width: 1 },
      ticks: { show: false },
    };
    // A cost holds until the next change.
    const steps = uPlot.paths.stepped?.({ align: 1 });
    const chart = new uPlot(
      {
        width: element.clientWidth,
        height: HEIGHT,
        legend: { show: false },
        padding: [8, 8, 0, 0],
        cursor: { y: false, drag: { x: false, y: false }, points: { size: 7 } },
        scales: { y: { range: (_, __, most) => [0, most * 1.12 || 1] } },
        axes: [
          {
            ...axis,
            size: 28,
            space: 70,
            values: (_, times) =>
              times.map((time) =>
                times[times.length - 1] - times[0] > 200_000
                  ? new Date(time * 1000).toLocaleDateString('en-GB', { day: 'numeric', month: 'short' })
                  : new Date(time * 1000).toLocaleTimeString('en-GB', { hour: '2-digit', minute: '2-digit' }),
              ),
          },
          { ...axis, size: 52, space: 38, values: (_, values) => values.map(number) },
        ],
        series: [
          {},
          { stroke: line, width: 2, points: { show: false }, paths: steps },
          ...(other ? [{ stroke: dashed, width: 1.5, dash: [5, 4], points: { show: false }, paths: steps }] : []),
        ],
        hooks: {
          draw: [(chart) => mark(chart, marks, dashed)],
          setCursor: [
            (chart) =>
              point(chart.cursor.left !== undefined && chart.cursor.left >= 0 ? (chart.cursor.idx ?? null) : null),
          ],
        },
      },
      [
        samples.map((sample) => sample.at / 1000),
        samples.map(value),
        ...(other ? [samples.map((sample) => other(sample) ?? null)] : []),
      ],
      element,
    );
    const watch = new ResizeObserver(() => chart.setSize({ width: element.clientWidth, height: HEIGHT }));
    watch.observe(element);
    return () => (watch.disconnect(), chart.destroy());
  }, [label, !other, samples.length, samples.at(-1)?.at, marks.length, theme]);
  const all = samples.map(value);
  const sample = at === null ? null : samples[at];
  const instead = sample && other?.(sample);
  return html`<div class="chart" role="img" aria-label=${`${label}: between ${number(Math.min(...all))} and ${number(Math.max(...all))}, last ${number(all.at(-1) ?? 0)}`} ref=${box}></div>
    <p class="reading">${sample ? `${clock(sample.at)}: ${number(value(sample))}${instead ? `, if nothing had moved ${number(instead)}` : ''}` : ''}</p>`;
}
