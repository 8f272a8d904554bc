/** Images are embedded in their section, because behind the gate a browser would ask for them without the session's token. Scripts of an SVG don't run in `img`. */
import { posix } from 'node:path';
import type { FileStat, PanguClient } from '../../../services/pangu/contract.ts';
import { formatBytes } from '../../terminal/units.ts';
import { type Content, html } from '../html.ts';
import { hint } from '../widgets.ts';
import { dataLink } from './links.ts';

const TYPES: Readonly<Record<string, string>> = {
  '.png': 'png',
  '.jpg': 'jpeg',
  '.jpeg': 'jpeg',
  '.gif': 'gif',
  '.webp': 'webp',
  '.svg': 'svg+xml',
};
const IMAGES_MAX = 12;
const BYTES_MAX = 8 << 20;

export const imageTypeOf = (path: string): string | undefined => TYPES[posix.extname(path).toLowerCase()];

export async function gallery(pangu: PanguClient, files: readonly FileStat[]): Promise<Content> {
  const all = files.filter(({ type, path }) => type === 'file' && imageTypeOf(path));
  let bytes = 0;
  const shown = all.filter(({ size }) => bytes + size <= BYTES_MAX && (bytes += size) > 0).slice(0, IMAGES_MAX);
  const figures = shown.map(async ({ path }) => {
    const source = `data:image/${imageTypeOf(path)};base64,${(await pangu.readFile(path)).toString('base64')}`;
    return html`<figure><img src="${source}" alt=""><figcaption>${dataLink(path, posix.basename(path))}</figcaption></figure>`;
  });
  return [
    shown.length > 0 && html`<div class="gallery">${await Promise.all(figures)}</div>`,
    shown.length < all.length && hint(`At most ${IMAGES_MAX} images are shown, with ${formatBytes(BYTES_MAX)} in all.`),
  ];
}
