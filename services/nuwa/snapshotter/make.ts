import { join } from 'node:path';
import { decodeBatch } from '../core/member/batch.ts';
import { MEMBER_RING } from '../core/member/settings.ts';
import { MemberTree } from '../core/member/tree.ts';
import type { Entry, SnapshotMetadata } from '../core/raft/types.ts';
import type { Command } from '../core/tree/command.ts';
import { type FileSystem, nodeFiles } from '../log/file-system.ts';
import { snapshotFile } from '../log/files.ts';
import { readEntries } from '../log/read-entries.ts';
import { checkSnapshot, loadSnapshot, writeSnapshot } from '../log/snapshot-file.ts';
import type { SnapshotRequest } from './run.ts';

/** Size of the events that are stored with a snapshot. Watchers that are behind by less than this can continue after a restart. */
const EVENTS_BYTES_MAX = 8 * 1024 * 1024;
const NO_COMMANDS: readonly Command[] = [];

/**
 * Writes a new snapshot of Nuwa's tree from the newest snapshot and the log entries after it, up to `index`. Does not modify existing files. The new
 * file is read back and checked, because the log that it replaces will be deleted. @returns the snapshot's last entry (`mark`)
 */
export async function makeSnapshotFile(
  { dir, index, from, to }: SnapshotRequest,
  files: FileSystem = nodeFiles,
): Promise<SnapshotMetadata> {
  const { mark: previousMark, state, events } = await loadSnapshot(join(dir, snapshotFile(from.snapshot)), files);
  const tree = new MemberTree({ ...MEMBER_RING, bytesMax: EVENTS_BYTES_MAX }, state, events);
  let mark = previousMark;
  for await (const entry of readEntries(dir, from.segments, { afterIndex: previousMark.index, throughIndex: index }, files)) {
    tree.apply(entry, commandsOf(entry), []);
    mark = { index: entry.index, term: entry.term, config: entry.config ?? mark.config };
  }
  if (mark.index !== index) throw new Error(`the log only reaches entry ${mark.index}, not ${index}`);
  await writeSnapshot(dir, to, { mark, state: tree.state, events: tree.events.newest(EVENTS_BYTES_MAX) }, files);
  await checkSnapshot(join(dir, to), files);
  return mark;
}

function commandsOf(entry: Entry): readonly Command[] {
  return entry.kind === 'commands' ? decodeBatch(entry.data).commands : NO_COMMANDS;
}
