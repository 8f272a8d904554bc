import { resolve } from 'node:path';
import type { Command } from 'commander';
import { BLOCK_BYTES, type PanguClient, type WriteOptions } from '../../../services/pangu/contract.ts';
import { CHUNK_BYTES_MAX } from '../../../services/pangu/contract-fields.ts';
import { withPangu } from '../../connect/cluster.ts';
import { print, printJson, SilentFailure, UsageError } from '../../terminal/action.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { untilInterrupted } from '../../terminal/interrupt.ts';
import { sanitizeLine } from '../../terminal/sanitize.ts';
import { STDIO_NAME } from '../../terminal/stdio.ts';
import { formatBytes, formatCount, parseBytes } from '../../terminal/units.ts';
import { replicaCount } from '../shared/arguments.ts';
import { type Verb, verb } from '../shared/verb.ts';
import type { CopyOptions, CopyResult } from './copy/copy-all.ts';
import { get } from './copy/get.ts';
import { CopyJournal } from './copy/journal.ts';
import { put } from './copy/put.ts';
import { copyWithin } from './copy/within.ts';

/** Print at most this many failed files; --json lists all. */
const FAILED_SHOWN = 20;

interface SkipSameOptions {
  skipSame?: boolean;
}

const RESUME_HELP = `
An interrupted copy continues when you run the same command again: finished files (same length, same CRC32C, unchanged in Pangu
since then) are not copied again. A file appears under its name only when it is complete.`;

/** `feitian fs put`, `get` and `cp`. The array `command` identifies a copy, so that running it again finds its journal and continues. */
export function registerCopy(fs: Command): void {
  withSkipSame(
    verb(
      fs,
      'put <paths...>',
      'copy files and directories into Pangu: <source…> <destination>; source - is standard input',
      'feitian fs put ./texts /books',
      'gzip -dc big.gz | feitian fs put - /books/big.txt',
    ),
  )
    .option('--replicas <n>', 'replicas of each chunk (default: 3)', replicaCount)
    .option('--chunk <size>', 'size of a chunk, such as 8MiB (default: the setting of the directory, or 64MiB)')
    .addHelpText('after', `${RESUME_HELP} Symbolic links are followed.`)
    .answer((paths: string[], options: VerbOptions & SkipSameOptions & { replicas?: number; chunk?: string }) => {
      const { sources, destination } = splitPaths(paths);
      const writeSettings = writeOptions(options);
      const command = [
        'put',
        ...sources.map((source) => resolve(source)),
        destination,
        String(options.replicas ?? ''),
        options.chunk ?? '',
      ];
      return runCopy(command, options, (pangu, copyOptions) => put(pangu, sources, destination, writeSettings, copyOptions));
    });

  withSkipSame(
    verb(
      fs,
      'get <paths...>',
      'copy files and directories out of Pangu: <source…> <destination>; destination - is standard output',
      "feitian fs get '/out/part-*' ./results/",
      'feitian fs get /out/part-00000 - | less',
    ),
  )
    .addHelpText('after', RESUME_HELP)
    .answer((paths: string[], options: VerbOptions & SkipSameOptions) => {
      const { sources, destination } = splitPaths(paths);
      if (destination === STDIO_NAME && options.json)
        throw new UsageError('--json writes to standard output, so the destination must be a file');
      const command = ['get', ...sources, destination === STDIO_NAME ? STDIO_NAME : resolve(destination)];
      return runCopy(command, options, (pangu, copyOptions) => get(pangu, sources, destination, copyOptions), destination === STDIO_NAME);
    });

  withSkipSame(verb(fs, 'cp <paths...>', 'copy within Pangu: <source…> <destination>', 'feitian fs cp -r /out /results/monday'))
    .option('-r, --recursive', 'also directories, with everything below them')
    .addHelpText('after', RESUME_HELP)
    .answer((paths: string[], options: VerbOptions & SkipSameOptions & { recursive?: boolean }) => {
      const { sources, destination } = splitPaths(paths);
      const command = ['cp', ...sources, destination];
      return runCopy(command, options, (pangu, copyOptions) =>
        copyWithin(pangu, sources, destination, { ...copyOptions, recursive: options.recursive }),
      );
    });
}

function withSkipSame(command: Verb): Verb {
  return command.option('--skip-same', 'skip files that already exist with the same contents; reads both sides to compare');
}

async function runCopy(
  command: readonly string[],
  { dir, json, skipSame }: VerbOptions & SkipSameOptions,
  run: (pangu: PanguClient, copyOptions: CopyOptions) => Promise<CopyResult>,
  quiet = false,
): Promise<void> {
  await untilInterrupted(async (signal) => {
    const copied = await withPangu(dir, async (pangu) =>
      run(pangu, { signal, skipSame, journal: await CopyJournal.open(dir, [pangu.cluster, ...command]) }),
    );
    if (signal.aborted) return;
    if (!quiet) printCopySummary(copied, json);
    if (copied.failed.length > 0) throw new SilentFailure();
  });
}

export function splitPaths(paths: string[]): { sources: string[]; destination: string } {
  if (paths.length < 2) throw new UsageError('give at least one source, then the destination');
  return { sources: paths.slice(0, -1), destination: paths.at(-1)! };
}

function writeOptions({ replicas, chunk }: { replicas?: number; chunk?: string }): WriteOptions {
  const options: WriteOptions = {};
  if (replicas !== undefined) options.replicas = replicas;
  if (chunk !== undefined) {
    const bytes = parseBytes(chunk);
    if (!bytes || bytes % BLOCK_BYTES !== 0 || bytes > CHUNK_BYTES_MAX)
      throw new UsageError(
        `--chunk ${chunk} is not a multiple of ${formatBytes(BLOCK_BYTES)}, up to ${formatBytes(CHUNK_BYTES_MAX)}, such as 8MiB`,
      );
    options.chunkBytes = bytes;
  }
  return options;
}

function printCopySummary(copied: CopyResult, json: boolean | undefined): void {
  const { files, bytes, skipped, failed } = copied;
  if (json) printJson(copied);
  else {
    const parts = [`${formatCount(files)} ${files === 1 ? 'file' : 'files'}, ${formatBytes(bytes)}`];
    if (skipped > 0) parts.push(`${formatCount(skipped)} already there`);
    if (failed.length > 0) parts.push(`${formatCount(failed.length)} not copied`);
    print(parts.join('; '));
  }
  for (const { path, why } of failed.slice(0, FAILED_SHOWN)) process.stderr.write(`feitian: ${sanitizeLine(`${path}: ${why}`)}\n`);
  if (failed.length > FAILED_SHOWN)
    process.stderr.write(`feitian: … and ${formatCount(failed.length - FAILED_SHOWN)} more; --json lists all\n`);
}
