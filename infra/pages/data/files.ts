/** Lists a directory or file of Pangu, and shows the start of its data. */

import { posix } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { ignoreCodes } from '../../../services/base/errors.ts';
import { rootOf } from '../../../services/lineage/core/locations.ts';
import type { FileStat, PanguClient } from '../../../services/pangu/contract.ts';
import { usePangu } from '../../connect/cluster.ts';
import { formatBytes, formatTime } from '../../terminal/units.ts';
import type { Viewer } from '../contract.ts';
import { type Content, html } from '../html.ts';
import { command, heading, hint, inRow, shorten, table, textBlock } from '../widgets.ts';
import { gallery, imageTypeOf } from './images.ts';
import { dataLink } from './links.ts';
import { previewSql, ROWS_MAX } from './sql.ts';

const ENTRIES_MAX = 1_000;
const TEXT_BYTES_MAX = 8 * 1024;
const TABLE_FILE = /\.(parquet|csv|tsv|json|jsonl|ndjson|xlsx)(\.\w{2,3})?$/i;

const pathOf = ({ path }: FileStat): string => path.replace(/^pangu:\/\/[^/]+/, '');

/** The root directory, or the directories that the viewer's key names. */
export async function renderRoots(viewer: Viewer): Promise<Content> {
  const roots = viewer.rights.flatMap(({ resource }) => /^pangu:\/\/[^/]+(\/.*)$/.exec(resource)?.[1] ?? []).map(decodeURIComponent);
  if (!roots.includes('/')) return [heading('Files'), inRow(roots.filter((root) => !root.startsWith('/.')).map((root) => dataLink(root)))];
  const entries = (await usePangu(viewer, (pangu) => firstEntries(pangu, '/'))).filter((entry) => !pathOf(entry).startsWith('/.'));
  return [
    heading('Files'),
    fileTable('/', entries) || hint('There is no file yet. Copy one with ', command('fs', 'put', 'orders.csv', '/orders.csv')),
  ];
}

export function renderFiles(viewer: Viewer, path: string): Promise<Content> {
  return usePangu(viewer, async (pangu) => {
    const found = await pangu.stat(path).catch(ignoreCodes('ENOENT'));
    const root = rootOf({ pattern: path });
    const parent = !found && root !== path ? root : posix.dirname(path);
    const above = path !== '/' && dataLink(parent, `Up to ${parent}`);
    if (!found) return inRow(hint('No file or directory has this name.'), above);
    const entries = found.type === 'file' ? [found] : await firstEntries(pangu, path);
    const first = entries.find(({ path, size }) => size > 0 && (found.type === 'file' || !/^[._]/.test(posix.basename(path))));
    return [
      await gallery(pangu, entries),
      first && !imageTypeOf(first.path) && (await preview(viewer, pangu, pathOf(first))),
      inRow(heading('Files'), above),
      fileTable(path, entries) || hint('The directory is empty.'),
    ];
  });
}

async function firstEntries(pangu: PanguClient, directory: string): Promise<FileStat[]> {
  const entries: FileStat[] = [];
  for await (const entry of pangu.readdir(directory)) if (entries.push(entry) === ENTRIES_MAX) break;
  return entries;
}

function fileTable(directory: string, entries: readonly FileStat[]): Content {
  const rows = entries.map((entry) => {
    const { path, type, size, modifiedAtMs, version = '' } = entry;
    const name = dataLink(pathOf(entry), `${posix.basename(path)}${type === 'file' ? '' : '/'}`);
    return [
      name,
      type === 'file' && formatBytes(size),
      formatTime(modifiedAtMs),
      html`<code title="${version}">${shorten(version, 20)}</code>`,
    ];
  });
  const more = entries.length === ENTRIES_MAX && hint('These are the first entries. See all with ', command('fs', 'ls', directory));
  return rows.length > 0 && [table('Files', ['Name', 'Size', 'Changed', 'Version'], rows), more];
}

async function preview(viewer: Viewer, pangu: PanguClient, path: string): Promise<Content> {
  // SQL reads a path as a pattern.
  if (TABLE_FILE.test(path))
    return await previewSql(viewer, { location: `pangu://${viewer.cluster.name}${path.replace(/[*?[\]{}\\]/g, '\\$&')}` });
  const start = await buffer(pangu.createReadStream(path, { end: TEXT_BYTES_MAX }));
  if (start.includes(0)) return hint(`${posix.basename(path)} is not text, so it is not shown.`);
  return [heading(`First lines of ${posix.basename(path)}`), textBlock(start.toString().split(/\r?\n/, ROWS_MAX).join('\n'))];
}
