/**
 * For `feitian nuwa check`: reads the snapshots and log segments of one Nuwa server as the server does at its start, but changes nothing, so it works
 * while the server runs. It also reads older snapshots, and reports all problems; the files are `sound` if there are none. A lost last segment would
 * leave no gap, so the server records its highest segment number in a marker file (`reached`), which is compared with the segments found.
 */

import { readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { ignoreErrno } from '../../../services/base/errno.ts';
import { messageOf } from '../../../services/base/errors.ts';
import { decodeBirth, missingFiles, missingWithoutBirth } from '../../../services/nuwa/log/birth.ts';
import { LogDamage } from '../../../services/nuwa/log/damage.ts';
import { BIRTH_FILE, listFiles, missingSegment, segmentFile, snapshotFile } from '../../../services/nuwa/log/files.ts';
import { LogReader } from '../../../services/nuwa/log/read-log.ts';
import { checkSnapshot } from '../../../services/nuwa/log/snapshot-file.ts';
import { quantity } from '../../terminal/units.ts';

export interface CheckedFile {
  file: string;
  kind: 'snapshot' | 'log' | 'half-written' | 'out of use';
  bytes: number;
  /** Description of the contents. */
  holds: string;
  problem?: string;
}

export interface CheckedFiles {
  dir: string;
  sound: boolean;
  files: CheckedFile[];
  /** Problems that belong to no single file, such as a missing file. */
  problems: string[];
  /** Index of the last entry in the log. */
  lastIndex: number;
  term: number;
}

/** A running server creates and deletes files. If a file disappears during the check, the check starts again, up to this many tries. */
const TRIES = 5;

/** Errors: the directory has no files of a Nuwa server. */
export async function checkFiles(dir: string): Promise<CheckedFiles> {
  for (let tries = 1; ; tries++) {
    try {
      return await checkOnce(dir);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT' || (error as NodeJS.ErrnoException).path === dir || tries === TRIES)
        throw error;
    }
  }
}

async function checkOnce(dir: string): Promise<CheckedFiles> {
  const { segments, snapshots, reached, temporary, restoring } = await listFiles(dir);
  if (segments.length === 0 && snapshots.length === 0) throw new Error(`${dir} has no files of a Nuwa server`);
  const files: CheckedFile[] = [];
  const problems: string[] = [];
  const bytesOf = async (file: string): Promise<number> => (await stat(join(dir, file))).size;

  for (const name of snapshots) {
    const file = snapshotFile(name);
    const checked: CheckedFile = { file, kind: 'snapshot', bytes: await bytesOf(file), holds: `everything up to log entry ${name.index}` };
    files.push(checked);
    await recordProblem(checked, async () => {
      const { mark, nodes, sessions, revision } = await checkSnapshot(join(dir, file));
      if (mark.index !== name.index) throw new Error(`it contains entry ${mark.index}, not ${name.index}`);
      // Do not count the root of the tree. `mark` is the last log entry that the snapshot includes.
      checked.holds += ` of term ${mark.term}: ${quantity(nodes - 1, 'node')}, ${quantity(sessions, 'session')}, revision ${revision}`;
    });
  }

  // The `birth` file has the id of this server's data and its voting state. Older versions did not write it, and are recognized by other files.
  const birth = await readFile(join(dir, BIRTH_FILE)).catch(ignoreErrno('ENOENT'));
  const record = birth && decodeBirth(birth);
  const lossProblem = record && missingFiles(record, { holds: true, reached });
  if (birth && !record) problems.push(`${BIRTH_FILE} is damaged`);
  if (lossProblem !== undefined) problems.push(lossProblem);
  const lostWithoutBirth = birth ? undefined : missingWithoutBirth({ segments, snapshots, reached });
  if (lostWithoutBirth !== undefined) problems.push(`${BIRTH_FILE}: ${lostWithoutBirth}`);
  if (restoring) problems.push('a restore into this directory was interrupted: no server starts from it; restore again');
  const newest = snapshots.at(-1);
  if (!newest) problems.push('there is no snapshot, although even a new server has one');
  const log = new LogReader(newest?.index ?? 0);
  const first = newest?.segment ?? segments[0]!;
  const inUse = segments.filter((segment) => segment >= first);
  for (const segment of segments) {
    const file = segmentFile(segment);
    const checked: CheckedFile = { file, kind: segment < first ? 'out of use' : 'log', bytes: await bytesOf(file), holds: '' };
    files.push(checked);
    if (segment < first) {
      checked.holds = 'entries that are in a snapshot';
      continue;
    }
    const before = log.lastIndex;
    await recordProblem(checked, async () => {
      const { frames, torn, endOffset } = await log.read(dir, segment, { last: segment === inUse.at(-1) });
      checked.holds = `${frames} records, ${log.lastIndex > before ? `entries ${before + 1} to ${log.lastIndex}` : 'no further entries'}`;
      if (torn)
        checked.holds += `; an incomplete record at byte ${endOffset}: it was never acknowledged, unless the disk lost data that it had confirmed`;
    });
  }
  const missing = newest && missingSegment(newest, inUse, reached);
  if (missing) problems.push(`${segmentFile(missing.segment)} is missing: ${missing.why}`);
  for (const file of temporary) files.push({ file, kind: 'half-written', bytes: await bytesOf(file), holds: 'nothing of use' });
  const allSound = problems.length === 0 && files.every(({ problem }) => problem === undefined);
  return { dir, sound: allSound, files, problems, lastIndex: log.lastIndex, term: log.hardState.term };
}

/** Records a problem of this file. Rethrows ENOENT, because a file that was deleted meanwhile is not damaged. */
async function recordProblem(checked: CheckedFile, check: () => Promise<void>): Promise<void> {
  try {
    await check();
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') throw error;
    // `what` omits the advice, which is printed once below the table.
    checked.problem = error instanceof LogDamage ? error.what : messageOf(error);
  }
}
