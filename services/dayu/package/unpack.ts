/**
 * Unpacks a package that was fetched over the network. It verifies the checksum and all entries first, and unpacks into a temporary directory that is
 * renamed at the end. So a release's directory is either complete or absent, even after a power failure.
 */
import { createReadStream } from 'node:fs';
import { mkdir, rename, rm, stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import { extract, Parser, type ReadEntry } from 'tar';
import { digestOf } from '../../base/digest.ts';
import { FeitianError, messageOf } from '../../base/errors.ts';
import { newId } from '../../base/ids.ts';
import { syncDirectory } from '../../base/replace-file.ts';
import { DayuError, type Problem } from '../contract.ts';
import { ArchiveCheck, type ArchiveEntry, PACKAGE_BYTES_MAX } from '../core/archive.ts';
import { storageFailure } from '../storage-failure.ts';
import { syncTree } from './sync.ts';

const KINDS: Partial<Record<ReadEntry['type'], ArchiveEntry['kind']>> = {
  File: 'file',
  OldFile: 'file',
  ContiguousFile: 'file',
  Directory: 'directory',
  GNUDumpDir: 'directory',
  SymbolicLink: 'symlink',
  Link: 'hardlink',
};

/** No limit on the compression ratio, which exceeds 1000:1 for zeros. `ArchiveCheck` limits the unpacked size instead. */
const ANY_RATIO = Number.POSITIVE_INFINITY;

/** Unpacks `file` to `into`, which must not exist yet; its parent must exist. Errors: BadPackage, StorageFailed. */
export async function unpackPackage(file: string, into: string, digest: string): Promise<void> {
  const temporary = `${into}.${newId()}.new`;
  try {
    await checkDigest(file, digest);
    await checkEntries(file);
    await mkdir(temporary);
    await extract({ file, cwd: temporary, strict: true, preserveOwner: false, maxDecompressionRatio: ANY_RATIO });
    await syncTree(temporary);
    await rename(temporary, into);
    await syncDirectory(dirname(into));
  } catch (error) {
    await rm(temporary, { recursive: true, force: true });
    if (error instanceof FeitianError) throw error;
    // Errors of the operating system have an `errno`. Errors in the archive have none, except for zlib's.
    if ((error as NodeJS.ErrnoException).errno !== undefined && !isZlibError(error))
      throw storageFailure(error, `unpack package ${digest}`);
    throw new DayuError('BadPackage', `package ${digest} cannot be unpacked: ${messageOf(error)}`, { cause: error });
  }
}

const isZlibError = (error: unknown): boolean => /^Z_/.test((error as NodeJS.ErrnoException).code ?? '');

async function checkDigest(file: string, digest: string): Promise<void> {
  const { size } = await stat(file);
  if (size > PACKAGE_BYTES_MAX)
    throw new DayuError('BadPackage', `package ${digest} has ${size} bytes, but at most ${PACKAGE_BYTES_MAX} are allowed`);
  const found = await digestOf(createReadStream(file));
  if (found === digest) return;
  throw new DayuError('BadPackage', `package ${digest} is damaged: its checksum is ${found}`, { details: { digest, found } });
}

async function checkEntries(file: string): Promise<void> {
  const check = new ArchiveCheck();
  const problems: Problem[] = [];
  let parseError: unknown;
  const parser = new Parser({
    strict: true,
    maxDecompressionRatio: ANY_RATIO,
    onReadEntry(entry) {
      const { path, type, size, linkpath } = entry;
      const kind = KINDS[type] ?? 'other';
      const problem = check.add({ path, kind, bytes: kind === 'file' ? size : 0, ...(linkpath === undefined ? {} : { target: linkpath }) });
      if (problem) problems.push(problem);
      entry.resume();
    },
  });
  const ended = new Promise<void>((resolve) => {
    parser.on('end', resolve);
    parser.on('error', (error: unknown) => {
      parseError ??= error;
      resolve();
    });
  });
  for await (const bytes of createReadStream(file)) {
    parser.write(bytes as Buffer);
    if (problems.length > 0 || parseError) break;
  }
  if (problems.length === 0 && !parseError) {
    parser.end();
    await ended;
  }
  if (parseError) throw parseError;
  const [problem] = problems;
  if (problem) throw new DayuError('BadPackage', `${problem.path} ${problem.message}`, { details: { problems: [problem] } });
}
