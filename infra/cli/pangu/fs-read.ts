import { posix } from 'node:path';
import type { Command } from 'commander';
import type { FileStat, PanguClient } from '../../../services/pangu/contract.ts';
import { onPangu, withPangu } from '../../connect/cluster.ts';
import { UsageError } from '../../terminal/action.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { untilInterrupted } from '../../terminal/interrupt.ts';
import { JsonList } from '../../terminal/list-output.ts';
import { sanitizeLine } from '../../terminal/sanitize.ts';
import { pipeToStdout, writeOut } from '../../terminal/stdio.ts';
import { size, wholeNumber } from '../shared/arguments.ts';
import { findFileEnd, startOfLastLines } from '../shared/tail.ts';
import { verb } from '../shared/verb.ts';
import { contentAsJson, describeFile, formatAttribute } from './file-view.ts';
import { Listing } from './listing.ts';
import { expandGlob } from './pangu-paths.ts';

const TAIL_LINES = 10;

/** `feitian fs cat`, `tail`, `ls` and `stat`: commands that only read. */
export function registerRead(fs: Command): void {
  verb(fs, 'cat <paths...>', 'print files', "feitian fs cat '/out/part-*' | sort -k2 -n | tail").run(
    onPangu,
    async (pangu, paths: string[], { json }: VerbOptions) => {
      const files = (await Promise.all(paths.map((path) => expandGlob(pangu, path)))).flat();
      if (json) return await Promise.all(files.map((file) => contentAsJson(file.path, pangu.readFile(file.path))));
      for (const file of files) if (!(await pipeToStdout(pangu.createReadStream(file.path)))) break;
      return undefined;
    },
  );

  verb(
    fs,
    'tail <path>',
    'print the end of a file; with -f also what is appended to it, until you press Ctrl-C',
    'feitian fs tail -f /logs/today',
    'feitian fs tail -c 1MiB /logs/today',
  )
    .option('-n, --lines <n>', 'number of lines', wholeNumber, TAIL_LINES)
    .option('-c, --bytes <size>', 'number of bytes instead, such as 4096 or 1MiB', size)
    .option('-f, --follow', 'keep printing what is appended')
    .answer(tail);

  verb(fs, 'ls [paths...]', 'list directories', 'feitian fs ls -l /out')
    .option('-l, --long', 'also show type, owner, replicas, size and time')
    .run(onPangu, (pangu, paths: string[], options: VerbOptions & { long?: boolean }) =>
      list(pangu, paths.length > 0 ? paths : ['/'], options),
    );

  verb(fs, 'stat <path>', 'show all facts of a file or directory, and where its chunks are', 'feitian fs stat /books/big.txt').run(
    onPangu,
    async (pangu, path: string) => {
      const stat = await pangu.stat(path);
      const attributes = Object.fromEntries([...(await pangu.attributes(path))].map(formatAttribute));
      return { ...stat, attributes, chunks: stat.type === 'file' ? await pangu.locate(path) : [] };
    },
    describeFile,
  );
}

interface TailOptions extends VerbOptions {
  lines: number;
  bytes?: number;
  follow?: boolean;
}

async function tail(path: string, { dir, json, lines, bytes, follow }: TailOptions) {
  if (follow && json) throw new UsageError('--follow does not end, so it cannot be combined with --json');
  return await untilInterrupted((signal) =>
    withPangu(dir, async (pangu) => {
      const { size } = await pangu.stat(path);
      const file = await pangu.open(path, 'r');
      const end = await findFileEnd(file, size);
      const start = bytes === undefined ? await startOfLastLines(file, end, lines) : Math.max(0, end - bytes);
      const content = json ? await contentAsJson(path, file.read(start, end - start)) : undefined;
      await file.close();
      if (content) return { offset: start, ...content };
      const range = follow ? { start, follow: true, signal } : { start, end: end - 1 };
      await pipeToStdout(pangu.createReadStream(path, range));
      return undefined;
    }),
  );
}

/** Prints entries as they arrive, so that a directory with a million entries is never held in memory. */
async function list(pangu: PanguClient, paths: readonly string[], { json, long }: { json?: boolean; long?: boolean }): Promise<void> {
  const found = (await Promise.all(paths.map((path) => expandGlob(pangu, path)))).flat();
  // Same order as Unix `ls`: first the named files, then the directories, each with a heading if there are several.
  const files = found.filter(({ type }) => type === 'file');
  const directories = found.filter(({ type }) => type === 'directory');
  if (json) {
    const out = new JsonList();
    for (const file of files) await out.add(file);
    for (const { path } of directories) for await (const entry of pangu.readdir(path)) if (!(await out.add(entry))) return;
    await out.end();
    return;
  }
  const several = found.length > 1;
  if (!(await listAll(files, several, long))) return;
  for (const [i, { path }] of directories.entries()) {
    if (several) await writeOut(`${i > 0 || files.length > 0 ? '\n' : ''}${sanitizeLine(path)}:\n`);
    if (!(await listAll(pangu.readdir(path), false, long))) return;
  }
}

async function listAll(
  entries: AsyncIterable<FileStat> | Iterable<FileStat>,
  wholePaths: boolean,
  long: boolean | undefined,
): Promise<boolean> {
  const listing = new Listing(long === true, ({ path }) => (wholePaths ? path : posix.basename(path)), writeOut);
  for await (const entry of entries) if (!(await listing.add(entry))) return false;
  return listing.end();
}
