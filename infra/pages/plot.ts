/** Draws a count over time as SVG. It is a step line, since a count holds until the next one. */
import { formatCount, formatTime } from '../terminal/units.ts';
import { type Html, html } from './html.ts';

const [WIDTH, HEIGHT, MARGIN] = [1_000, 100, 4];

/** @param points at least one, oldest first */
export function drawPlot(label: string, points: readonly { atMs: number; value: number }[]): Html {
  const [fromMs, toMs] = [points[0]!.atMs, Math.max(Date.now(), points.at(-1)!.atMs + 1)];
  const max = points.reduce((most, { value }) => Math.max(most, value), 1);
  const x = (atMs: number): number => Math.round((10 * WIDTH * (atMs - fromMs)) / (toMs - fromMs)) / 10;
  const y = (value: number): number => Math.round(HEIGHT - MARGIN - ((HEIGHT - 2 * MARGIN) * value) / max);
  const line = points.map(({ atMs, value }, i) => (i === 0 ? `M0 ${y(value)}` : `H${x(atMs)}V${y(value)}`)).join('');
  const areas = points.map(({ atMs, value }, i) => {
    const width = x(points[i + 1]?.atMs ?? toMs) - x(atMs);
    return html`<rect class="area" x="${x(atMs)}" y="${y(value)}" width="${width}" height="${HEIGHT - y(value)}"><title>${formatCount(value)} since ${formatTime(atMs)}</title></rect>`;
  });
  return html`<figure class="plot"><figcaption class="hint">${label}, from 0 to ${formatCount(max)}</figcaption>
<svg viewBox="0 0 ${WIDTH} ${HEIGHT}" preserveAspectRatio="none" role="img" aria-label="${label}">${areas}<path d="${line}H${WIDTH}"/></svg>
<div class="ticks hint"><span>${formatTime(fromMs)}</span><span>now</span></div></figure>`;
}
