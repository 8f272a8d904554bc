import { posix } from 'node:path';
import type { Command } from 'commander';
import { hasCode } from '../../../services/base/errors.ts';
import { entriesOf } from '../../../services/pangu/client.ts';
import type { PanguClient } from '../../../services/pangu/contract.ts';
import { patternBelow } from '../../../services/pangu/core/glob-pattern.ts';
import { formatPath, parsePath } from '../../../services/pangu/core/path.ts';
import { bucketTimes, isInTrash, pathBeforeTrash, TRASH_NAME, trashUser } from '../../../services/pangu/core/trash.ts';
import { onPangu } from '../../connect/cluster.ts';
import { say, UsageError } from '../../terminal/action.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { sanitizeLine } from '../../terminal/sanitize.ts';
import { renderTable, right } from '../../terminal/table.ts';
import { formatBytes, formatCount, formatMs, formatTime } from '../../terminal/units.ts';
import { duration } from '../shared/arguments.ts';
import { verb } from '../shared/verb.ts';
import { expandGlob, statIfExists } from './pangu-paths.ts';

/** `feitian fs trash …`: removed files, which can be restored until their retention ends. They are grouped by user and by time of removal. */
export function registerTrash(fs: Command): void {
  const trash = fs
    .command('trash')
    .description(`removed files; they stay in /${TRASH_NAME}/<user>/<time>/ until the retention time is over`);

  verb(trash, 'ls', 'list removed files by user and time', 'feitian fs trash ls --user user/alice')
    .option('--user <name>', 'only of this user')
    .run(
      onPangu,
      (pangu, { user }: VerbOptions & { user?: string }) => list(pangu, user),
      (found) => (found.length > 0 ? trashTable(found) : 'the trash is empty'),
    );

  verb(
    trash,
    'restore <paths...>',
    'move files and directories back to their original paths',
    `feitian fs trash restore /${TRASH_NAME}/user:alice/2026-11-23T20-30Z/out`,
    `feitian fs trash restore /${TRASH_NAME}/user:alice/2026-11-23T20-30Z`,
  )
    .option('--to <path>', 'restore a single file or directory to this path instead')
    .run(
      onPangu,
      async (pangu, paths: string[], { to }: VerbOptions & { to?: string }) => ({ restored: await restore(pangu, paths, to) }),
      ({ restored }) => restored.map(({ to }) => sanitizeLine(to)).join('\n'),
    );

  verb(
    trash,
    'empty',
    'permanently delete the contents of the trash; without the right to that, only what you have removed',
    'feitian fs trash empty --older 1h',
  )
    .option('--user <name>', 'only of this user')
    .option('--older <time>', 'only what was removed longer ago than this, such as 90m', duration)
    .run(
      onPangu,
      async (pangu, { user, older: olderThanMs = 0 }: VerbOptions & { user?: string; older?: number }) => ({
        emptied: await empty(pangu, user, olderThanMs),
      }),
      ({ emptied }) =>
        emptied === 0 ? 'nothing to delete' : `${formatCount(emptied)} ${emptied === 1 ? 'directory' : 'directories'} of the trash removed`,
    );

  verb(
    trash,
    'retention',
    'show or change how long removed files are kept, for the whole cluster; 0 turns the trash off',
    'feitian fs trash retention 48h',
  )
    .argument('[time]', '', duration)
    .run(
      onPangu,
      async (pangu, time: number | undefined) => {
        if (time !== undefined) await pangu.setTrashRetentionMs(time);
        return { retentionMs: await pangu.trashRetentionMs() };
      },
      ({ retentionMs }) => (retentionMs === 0 ? 'removed files are not kept' : formatMs(retentionMs)),
    );
}

async function empty(pangu: PanguClient, user: string | undefined, olderThanMs: number): Promise<number> {
  if (user !== undefined) return await pangu.emptyTrash({ user, olderThanMs });
  return await pangu.emptyTrash({ olderThanMs }).catch(async (error) => {
    if (!hasCode(error, 'PermissionDenied')) throw error;
    const emptied = await pangu.emptyOwnTrash({ olderThanMs });
    say('this concerns only the files that you have removed');
    return emptied;
  });
}

interface TrashEntry {
  user: string;
  /** Everything in this directory was removed between these two times. */
  sinceMs: number;
  untilMs: number;
  files: number;
  bytes: number;
  path: string;
}

function trashTable(found: readonly TrashEntry[]): string {
  const rows = found.map((each) => [each.user, formatTime(each.sinceMs), formatCount(each.files), formatBytes(each.bytes), each.path]);
  return renderTable(['removed by', 'since', right('files'), right('bytes'), 'path'], rows);
}

async function list(pangu: PanguClient, user: string | undefined): Promise<TrashEntry[]> {
  const found: TrashEntry[] = [];
  for (const userDirectory of await subdirectories(pangu, `/${TRASH_NAME}`)) {
    const name = posix.basename(userDirectory);
    if (user !== undefined && name !== trashUser(user)) continue;
    for (const path of await subdirectories(pangu, userDirectory)) {
      const times = bucketTimes(posix.basename(path));
      if (!times) continue;
      const { files, logicalBytes } = await pangu.usage(path);
      // Skip empty entries: directories stay in the trash after their files are restored.
      if (files > 0) found.push({ user: name, ...times, files, bytes: logicalBytes, path });
    }
  }
  return found;
}

const subdirectories = async (pangu: PanguClient, directory: string): Promise<string[]> =>
  (await entriesOf(pangu, directory)).filter(({ type }) => type === 'directory').map(({ path }) => path);

/** Whether the path is a `<user>/<time>` directory of the trash, as `trash ls` prints it. */
function isTrashTimeDirectory(path: string): boolean {
  const { names } = parsePath(path);
  return isInTrash(names) && names.length === 3 && bucketTimes(names[2]!) !== undefined;
}

async function restore(pangu: PanguClient, paths: string[], to: string | undefined): Promise<{ from: string; to: string }[]> {
  const refuse = (path: string): never => {
    const layout = `/${TRASH_NAME}/<user>/<time>/<path>`;
    throw new UsageError(`${path} is not in the trash: removed files are at ${layout} (feitian fs trash ls lists them)`);
  };
  for (const path of paths) if (!isInTrash(parsePath(path).names)) refuse(path);
  const named = (await Promise.all(paths.map((path) => expandGlob(pangu, path)))).flat();
  const filesOf = async (entry: (typeof named)[number]) =>
    isTrashTimeDirectory(entry.path) ? pangu.glob(patternBelow(entry.path)) : [entry];
  const found = (await Promise.all(named.map(filesOf))).flat();
  if (to !== undefined && found.length !== 1) throw new UsageError('--to takes one file or directory');
  const moves = found.map(({ path }) => {
    const origin = pathBeforeTrash(parsePath(path).names);
    if (!origin) return refuse(path);
    return { from: path, to: to ?? formatPath(origin) };
  });
  // Check all destinations first, because a rename would overwrite an existing file.
  for (const move of moves)
    if (await statIfExists(pangu, move.to)) throw new Error(`EEXIST: ${move.to} exists (--to restores to another path)`);
  for (const move of moves) {
    await pangu.mkdir(posix.dirname(move.to), { recursive: true });
    await pangu.rename(move.from, move.to);
  }
  return moves;
}
