import { createHash } from 'node:crypto';
import { type FileHandle, lstat, mkdir, open, realpath, rename, rm, stat } from 'node:fs/promises';
import { basename, dirname, join, posix, resolve } from 'node:path';
import type { FileStat, PanguClient } from '../../../../services/pangu/contract.ts';
import { crc } from '../../../../services/pangu/crc.ts';
import { UsageError } from '../../../terminal/action.ts';
import { pipeToStdout, STDIO_NAME } from '../../../terminal/stdio.ts';
import { childrenOf, expandGlob, statIfExists } from '../pangu-paths.ts';
import { type CopyOptions, type CopyResult, copyAll, prepareTargets } from './copy-all.ts';
import { contentFingerprint, localChecksum, localFingerprint, panguFingerprint, statFingerprint } from './fingerprints.ts';
import type { CopyJournal, DoneEntry } from './journal.ts';
import { emptyPlan, type FileCopy, FileCopyError, isPerFileError, type Plan } from './plan.ts';

/** The journal, which lets an interrupted copy continue, records progress at this interval. That limits what has to be fetched again. */
const CHECKPOINT_BYTES = 32 * 1024 * 1024;

type PlannedGet = Map<string, FileStat>;

/** `feitian fs get`: copies from Pangu to this host. Each file is written to a temporary "part" file, which is renamed when it is complete. */
export async function get(
  pangu: PanguClient,
  sources: readonly string[],
  destination: string,
  copyOptions: CopyOptions,
): Promise<CopyResult> {
  const found = (await Promise.all(sources.map((source) => expandGlob(pangu, source)))).flat();
  if (destination === STDIO_NAME) return getToStdout(pangu, found);
  const parent = dirname(resolve(destination));
  // As with `cp`, a missing parent is an error, so that a typo does not create directories.
  if (!(await stat(parent).catch(() => undefined))) throw new Error(`ENOENT: there is no directory ${parent} on this host`);
  const isDirectory = (await stat(destination).catch(() => undefined))?.isDirectory() ?? false;
  const into = copyOptions.journal.into ?? (found.length > 1 || destination.endsWith('/') || isDirectory);
  const plan = emptyPlan();
  const stats: PlannedGet = new Map();
  for (const file of found) await planGet(pangu, file, into ? join(destination, posix.basename(file.path)) : destination, plan, stats);
  await prepareTargets(plan, into, copyOptions.journal, async (directory) => {
    await mkdir(directory, { recursive: true });
  });
  return copyAll(
    'get',
    plan,
    {
      sourceFingerprint: async ({ from }) => statFingerprint(stats.get(from)!),
      targetFingerprint: ({ to }) => localFingerprint(to),
      isSame: async ({ from, to, bytes }) => {
        const here = await stat(to).catch(() => undefined);
        return here?.isFile() === true && here.size === bytes && (await localFingerprint(to)) === (await panguFingerprint(pangu, from));
      },
      copy: (file, onBytes) => getFile(pangu, file, stats.get(file.from)!, copyOptions, onBytes),
    },
    copyOptions,
  );
}

async function getToStdout(pangu: PanguClient, found: readonly FileStat[]): Promise<CopyResult> {
  const directory = found.find((file) => file.type === 'directory');
  if (directory) throw new UsageError(`${directory.path} is a directory; only files can go to standard output`);
  for (const file of found) if (!(await pipeToStdout(pangu.createReadStream(file.path)))) break;
  return { files: found.length, directories: 0, bytes: found.reduce((sum, file) => sum + file.size, 0), skipped: 0, failed: [] };
}

async function planGet(pangu: PanguClient, file: FileStat, to: string, plan: Plan, stats: PlannedGet): Promise<void> {
  if (file.type === 'file') {
    plan.files.push({ from: file.path, to, bytes: file.size });
    stats.set(file.path, file);
    return;
  }
  plan.directories.push(to);
  try {
    for await (const entry of childrenOf(pangu, file.path)) await planGet(pangu, entry, join(to, posix.basename(entry.path)), plan, stats);
  } catch (error) {
    if (!isPerFileError(error)) throw error;
    plan.failed.push({ path: file.path, why: error.message });
  }
}

async function getFile(
  pangu: PanguClient,
  { from, to }: FileCopy,
  planned: FileStat,
  { journal, signal }: CopyOptions,
  onBytes: (bytes: number) => void,
): Promise<DoneEntry & { bytes: number }> {
  await mkdir(dirname(to), { recursive: true });
  const source = statFingerprint(planned);
  const resolved = await resolveTarget(to);
  if (resolved.isSpecial) return getIntoSpecialFile(pangu, from, resolved.path, source, signal, onBytes);
  const unfinished = partPath(resolved.path);
  const resumed = await resumePart(journal, to, unfinished, source);
  const part = resumed?.handle ?? (await open(unfinished, 'w'));
  let { length: offset, crc: sum } = resumed ?? { length: 0, crc: 0 };
  let checkpointed = offset;
  onBytes(offset);
  try {
    try {
      for await (const piece of pangu.createReadStream(from, { start: offset })) {
        signal.throwIfAborted();
        await writeAll(part, piece as Buffer, offset);
        sum = crc(piece as Buffer, sum);
        offset += (piece as Buffer).length;
        onBytes((piece as Buffer).length);
        if (offset - checkpointed >= CHECKPOINT_BYTES) await journal.addPart(to, { source, length: (checkpointed = offset), crc: sum });
      }
    } finally {
      await part.close();
    }
    // A resumed part file has bytes of the old source. If the source was replaced meanwhile, old and new bytes must not be mixed.
    const now = resumed && (await statIfExists(pangu, from));
    if (resumed && (!now || statFingerprint(now) !== source)) throw new FileCopyError('it was changed since the copy started');
    await rename(unfinished, resolved.path);
  } catch (error) {
    if (checkpointed === 0 || !signal.aborted) await rm(unfinished, { force: true });
    throw error;
  }
  return { bytes: offset - (resumed?.length ?? 0), source, target: contentFingerprint(offset, sum) };
}

/** Like `cp`, follows symbolic links, and flags devices and pipes (`isSpecial`), which are written directly. A dangling link is a FileCopyError. */
async function resolveTarget(to: string): Promise<{ path: string; isSpecial: boolean }> {
  const path = await realpath(to).catch(() => to);
  if ((await lstat(path).catch(() => undefined))?.isSymbolicLink()) throw new FileCopyError('it is a symbolic link to nothing');
  const existing = await stat(path).catch(() => undefined);
  return { path, isSpecial: existing !== undefined && !existing.isFile() && !existing.isDirectory() };
}

async function getIntoSpecialFile(
  pangu: PanguClient,
  from: string,
  to: string,
  source: string,
  signal: AbortSignal,
  onBytes: (bytes: number) => void,
) {
  const target = await open(to, 'w');
  let bytes = 0;
  let sum = 0;
  try {
    for await (const piece of pangu.createReadStream(from)) {
      signal.throwIfAborted();
      await target.writeFile(piece as Buffer);
      sum = crc(piece as Buffer, sum);
      bytes += (piece as Buffer).length;
      onBytes((piece as Buffer).length);
    }
  } finally {
    await target.close();
  }
  return { bytes, source, target: contentFingerprint(bytes, sum) };
}

/** The path of the part file for `to`. Its name is short for any file name, and different for each file of a directory. */
export function partPath(to: string): string {
  return join(dirname(to), `.feitian-part-${createHash('sha256').update(basename(to)).digest('hex').slice(0, 16)}`);
}

/** Opens the unfinished copy of an earlier run if it has the same source, and truncates it to the length that the journal confirms. */
async function resumePart(journal: CopyJournal, to: string, path: string, source: string) {
  const entry = journal.part(to);
  if (entry?.source !== source) return undefined;
  const handle = await open(path, 'r+').catch(() => undefined);
  if (!handle) return undefined;
  if ((await handle.stat()).size >= entry.length && (await localChecksum(handle, entry.length)) === entry.crc) {
    await handle.truncate(entry.length);
    return { handle, length: entry.length, crc: entry.crc };
  }
  await handle.close();
  return undefined;
}

async function writeAll(file: FileHandle, bytes: Buffer, position: number): Promise<void> {
  for (let done = 0; done < bytes.length; ) done += (await file.write(bytes, done, bytes.length - done, position + done)).bytesWritten;
}
