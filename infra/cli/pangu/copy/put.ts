import { Buffer, isUtf8 } from 'node:buffer';
import { constants } from 'node:fs';
import { open, readdir, stat } from 'node:fs/promises';
import { basename, extname, join, resolve } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { hasCode } from '../../../../services/base/errors.ts';
import type { PanguClient, WriteOptions } from '../../../../services/pangu/contract.ts';
import { crc } from '../../../../services/pangu/crc.ts';
import { UsageError } from '../../../terminal/action.ts';
import { createBytesBar } from '../../../terminal/bars.ts';
import { sanitizeLine } from '../../../terminal/sanitize.ts';
import { byteCounter, STDIO_NAME } from '../../../terminal/stdio.ts';
import { childPath, closedFile, statIfExists } from '../pangu-paths.ts';
import { type CopyOptions, type CopyResult, copyAll, prepareTargets } from './copy-all.ts';
import { contentFingerprint, localFingerprint, panguFingerprint, READ_BUFFER_BYTES, statFingerprint } from './fingerprints.ts';
import type { DoneEntry } from './journal.ts';
import { emptyPlan, type FileCopy, FileCopyError, isPerFileError, type Plan } from './plan.ts';

const TRIES = 5;

/** `feitian fs put`: copies from this host into Pangu. Each file appears when it is complete, and replaces an existing one. */
export async function put(
  pangu: PanguClient,
  sources: readonly string[],
  destination: string,
  options: WriteOptions,
  copyOptions: CopyOptions,
): Promise<CopyResult> {
  if (sources.includes(STDIO_NAME)) {
    if (sources.length > 1) throw new UsageError('- (standard input) must be the only source');
    return putStream(pangu, process.stdin, destination, options, copyOptions.signal);
  }
  const existing = await statIfExists(pangu, destination);
  const isIntoDirectory = copyOptions.journal.into ?? (sources.length > 1 || destination.endsWith('/') || existing?.type === 'directory');
  const plan = emptyPlan();
  for (const source of sources) {
    const to = isIntoDirectory ? childPath(destination, basename(resolve(source))) : destination;
    await stat(source).catch((error: NodeJS.ErrnoException) => {
      const why = error.code === 'ENOENT' ? `ENOENT: there is no ${source} on this host` : error.message;
      throw new Error(why, { cause: error });
    });
    await planPut(source, to, plan, []);
  }
  await prepareTargets(plan, isIntoDirectory, copyOptions.journal, (directory) => pangu.mkdir(directory, { recursive: true }));
  const copied = await copyAll('put', plan, putStrategy(pangu, options, copyOptions.signal), copyOptions);
  const isFile = !isIntoDirectory && plan.directories.length === 0 && copied.failed.length === 0 && !copyOptions.signal.aborted;
  // Warn after `put words.txt /books`: the destination has no extension, so the user probably meant a directory.
  if (isFile && !existing && extname(sources[0]!) !== '' && extname(destination) === '')
    process.stderr.write(
      `feitian: ${sanitizeLine(destination)} is now a file; to copy into a directory, write ${sanitizeLine(destination)}/\n`,
    );
  return copied;
}

/** @param ancestors identities of the parent directories, to detect cycles of symbolic links */
async function planPut(from: string, to: string, plan: Plan, ancestors: readonly string[]): Promise<void> {
  try {
    const found = await stat(from);
    if (found.isFile()) plan.files.push({ from, to, bytes: found.size });
    else if (found.isDirectory()) {
      const identity = `${found.dev}:${found.ino}`;
      if (ancestors.includes(identity)) throw new FileCopyError('ELOOP: a symbolic link to a directory that contains it');
      const names = await namesIn(from, plan);
      plan.directories.push(to);
      for (const name of names) await planPut(join(from, name), childPath(to, name), plan, [...ancestors, identity]);
    } else throw new FileCopyError('neither a file nor a directory');
  } catch (error) {
    if (!isPerFileError(error)) throw error;
    plan.failed.push({ path: from, why: error.message });
  }
}

/** Local names are bytes, names in Pangu are Unicode. A name that is not UTF-8 would change in the copy, so it is refused. */
async function namesIn(directory: string, plan: Plan): Promise<string[]> {
  const names: string[] = [];
  for (const bytes of await readdir(directory, { encoding: 'buffer' })) {
    const name = bytes.toString('utf8');
    if (isUtf8(bytes)) names.push(name);
    else plan.failed.push({ path: join(directory, name), why: 'EINVAL: its name is not UTF-8' });
  }
  return names.sort();
}

function putStrategy(pangu: PanguClient, options: WriteOptions, signal: AbortSignal): Parameters<typeof copyAll>[2] {
  return {
    sourceFingerprint: ({ from }) => localFingerprint(from),
    targetFingerprint: async ({ to }) => {
      const found = await closedFile(pangu, to);
      return found && statFingerprint(found);
    },
    isSame: async ({ from, to, bytes }) => {
      const found = await closedFile(pangu, to);
      return found?.size === bytes && (await localFingerprint(from)) === (await panguFingerprint(pangu, to));
    },
    copy: (file, onBytes) => putWithRetries(pangu, file, options, onBytes, signal),
  };
}

/** Retries on ESTALE, which means that the master considered this writer dead after a long pause and removed its unfinished file. */
async function putWithRetries(...[pangu, file, options, onBytes, signal]: Parameters<typeof putFile>): ReturnType<typeof putFile> {
  for (let tries = 1; ; tries++) {
    let sentBytes = 0;
    const count = (bytes: number): void => {
      sentBytes += bytes;
      onBytes(bytes);
    };
    try {
      return await putFile(pangu, file, options, count, signal);
    } catch (error) {
      if (!hasCode(error, 'ESTALE') || tries === TRIES || signal.aborted) throw error;
      onBytes(-sentBytes);
    }
  }
}

async function putFile(
  pangu: PanguClient,
  { from, to }: FileCopy,
  options: WriteOptions,
  onBytes: (bytes: number) => void,
  signal: AbortSignal,
): Promise<DoneEntry & { bytes: number }> {
  // The file may have been replaced by a pipe meanwhile. O_NONBLOCK keeps `open` from waiting for the pipe's writer.
  await using local = await open(from, constants.O_RDONLY | constants.O_NONBLOCK);

  const before = await local.stat();
  if (!before.isFile()) throw new FileCopyError('it is no longer a file');
  const file = await pangu.open(to, 'w', { ...options, parents: true });
  try {
    const buffer = Buffer.allocUnsafe(Math.min(READ_BUFFER_BYTES, before.size + 1));
    let bytes = 0;
    let sum = 0;
    for (;;) {
      signal.throwIfAborted();
      const { bytesRead } = await local.read(buffer, 0, buffer.length, bytes);
      if (bytesRead === 0) break;
      const piece = buffer.subarray(0, bytesRead);
      sum = crc(piece, sum);
      await file.write(piece);
      bytes += bytesRead;
      onBytes(bytesRead);
    }
    const after = await local.stat();
    if (bytes !== before.size || after.size !== before.size || after.mtimeMs !== before.mtimeMs)
      throw new FileCopyError('it changed while it was read');
    return { bytes, source: contentFingerprint(bytes, sum), target: statFingerprint(await file.close()) };
  } catch (error) {
    await file.abort().catch(() => {}); // the first error is more useful
    throw error;
  }
}

async function putStream(
  pangu: PanguClient,
  source: NodeJS.ReadableStream,
  destination: string,
  options: WriteOptions,
  signal: AbortSignal,
): Promise<CopyResult> {
  const bar = createBytesBar('put', undefined);
  let bytes = 0;
  const count = byteCounter((length) => {
    bytes += length;
    bar.add(length);
  });
  try {
    await pipeline(source, count, pangu.createWriteStream(destination, { ...options, parents: true }), { signal });
  } catch (error) {
    if (!signal.aborted) throw error;
    return { files: 0, directories: 0, bytes: 0, skipped: 0, failed: [] };
  } finally {
    bar.stop();
  }
  return { files: 1, directories: 0, bytes, skipped: 0, failed: [] };
}
