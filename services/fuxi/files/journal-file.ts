/** One file of a journal: the length of its index in 4 bytes, the index as JSON, and the records of its calls. Its name begins with its range of rows. */

import { createReadStream } from 'node:fs';
import { newId } from '../../base/ids.ts';
import { entriesOf } from '../../pangu/client.ts';
import type { PanguClient } from '../../pangu/contract.ts';
import type { Extent, SavedCall } from '../files-contract.ts';
export interface FailedCall {
  from: number;
  to: number;
  count: number;
  error: string;
  runStartMs: number;
}

export interface JournalIndex {
  calls: SavedCall[];
  failures: FailedCall[];
}

const BLOCK_BYTES = 1 << 20;

/** The complete files that may have some of the rows `[from, to)`. */
export async function listJournal(pangu: PanguClient, directory: string, from = 0, to = Number.POSITIVE_INFINITY): Promise<string[]> {
  return (await entriesOf(pangu, directory)).flatMap(({ path }) => {
    const [, first, end] = /\/(\d+)-(\d+)\.[^/.]+$/.exec(path) ?? [];
    return Number(first) < to && Number(end) > from ? path : [];
  });
}

export async function readJournalIndex(pangu: PanguClient, path: string): Promise<JournalIndex> {
  const file = await pangu.open(path, 'r');
  const length = (await file.read(0, 4)).readUInt32BE();
  const index: JournalIndex = JSON.parse(String(await file.read(4, length)));
  await file.close();
  let offset = 4 + length;
  for (const { record } of index.calls) {
    Object.assign(record, { path, offset });
    offset += record.length;
  }
  return index;
}

/** The records must be in local files. */
export async function writeJournalFile(pangu: PanguClient, directory: string, { calls, failures }: JournalIndex): Promise<void> {
  const ranges = [...calls, ...failures];
  if (ranges.length === 0) return;
  const path = `${directory}/${Math.min(...ranges.map(({ from }) => from))}-${Math.max(...ranges.map(({ to }) => to))}.${newId()}`;
  const head = Buffer.from(
    `    ${JSON.stringify({ calls: calls.map((call) => ({ ...call, record: { length: call.record.length } })), failures })}`,
  );
  head.writeUInt32BE(head.length - 4);
  // Pangu closes the file of a dead writer where it ends, so only a rename shows that it is complete.
  const file = await pangu.open(`${path}.new`, 'w', { parents: true });
  await file.write(head);
  for (const extent of joinExtents(calls.map(({ record }) => record)))
    for await (const block of readExtent(extent)) await file.write(block);
  await file.close();
  await pangu.rename(`${path}.new`, path);
}

export const readExtent = ({ path, offset, length }: Extent): AsyncIterable<Buffer> | Buffer[] =>
  length === 0 ? [] : createReadStream(path, { start: offset, end: offset + length - 1, highWaterMark: BLOCK_BYTES });

/** Joins neighbours, and leaves out empty ones. */
export function joinExtents(extents: readonly Extent[]): Extent[] {
  const joined: Extent[] = [];
  for (const extent of extents) {
    const last = joined.at(-1);
    if (last?.path === extent.path && last.offset + last.length === extent.offset) last.length += extent.length;
    else if (extent.length > 0) joined.push({ ...extent });
  }
  return joined;
}
