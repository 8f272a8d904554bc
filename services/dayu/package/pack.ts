/** Creates a package, the archive that Dayu deploys, from a directory with a descriptor (`dayu.json`). */

import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { DESCRIPTOR_FILE, type Descriptor, type Problem } from '../contract.ts';
import { ArchiveCheck, PACKAGE_BYTES_MAX } from '../core/archive.ts';
import { makeArchive } from './make-archive.ts';
import { packingError } from './packing-error.ts';
import { readDescriptor } from './read-descriptor.ts';
import { type EntryFilter, type FoundEntry, walk } from './walk.ts';

export interface Packed {
  archive: Buffer;
  digest: string;
  bytes: number;
  descriptor: Descriptor;
}

/** Errors: InvalidDescriptor and BadPackage, both with details.problems. */
export async function packDirectory(directory: string): Promise<Packed> {
  const { descriptor, json } = await readDescriptor(directory);
  const entries = await findEntries(directory);
  const problems = await programProblems(directory, descriptor, entries);
  if (problems.length > 0) throw packingError('InvalidDescriptor', join(directory, DESCRIPTOR_FILE), problems);
  const { archive, digest } = await makeArchive(directory, entries, json ? { [DESCRIPTOR_FILE]: json } : {});
  if (archive.length > PACKAGE_BYTES_MAX)
    throw packingError('BadPackage', directory, [
      { path: '', message: `has ${archive.length} bytes, but at most ${PACKAGE_BYTES_MAX} are allowed` },
    ]);
  return { archive, digest, bytes: archive.length, descriptor };
}

/** Creates a package that contains only a descriptor, for a service that needs no files. */
export async function packDescriptor(descriptor: object): Promise<Omit<Packed, 'descriptor'>> {
  const json = Buffer.from(JSON.stringify(descriptor));
  const entry = { path: DESCRIPTOR_FILE, kind: 'file', bytes: json.length, executable: false } as const;
  const { archive, digest } = await makeArchive('', [entry], { [DESCRIPTOR_FILE]: json });
  return { archive, digest, bytes: archive.length };
}

/** Lists and checks the entries that a package of this directory would have. Errors: BadPackage. */
export async function findEntries(directory: string, isWanted?: EntryFilter): Promise<FoundEntry[]> {
  const check = new ArchiveCheck();
  const entries: FoundEntry[] = [];
  for await (const entry of walk(directory, isWanted)) {
    const problem = check.add(entry);
    if (problem) throw packingError('BadPackage', directory, [problem]);
    entries.push(entry);
  }
  return entries;
}

/** Maximum length of a shebang line. */
const FIRST_LINE_BYTES = 256;

/** Finds commands whose program can't be started and would fail on every node. `entries`: the package's entries. */
async function programProblems(directory: string, { roles }: Descriptor, entries: readonly FoundEntry[]): Promise<Problem[]> {
  const byPath = new Map(entries.map((entry) => [entry.path, entry]));
  const problems: Problem[] = [];
  for (const [role, { command }] of Object.entries(roles)) {
    const message = await problemOf(directory, command, byPath);
    if (message) problems.push({ path: `roles.${role}.command[0]`, message });
  }
  return problems;
}

async function problemOf(directory: string, command: readonly string[], entries: Map<string, FoundEntry>): Promise<string | undefined> {
  const program = command[0]!;
  if (!program.includes('/') && /\s/.test(program))
    return `there is no program "${program}"; write its arguments apart: ${JSON.stringify(program.trim().split(/\s+/))}`;
  if (!program.includes('/') || program.startsWith('/')) return undefined;
  const path = join('.', program);
  const entry = entries.get(path);
  if (!entry) return `there is no file "${program}" in the package`;
  if (entry.kind === 'symlink') return undefined;
  if (!entry.executable) return `"${program}" is not executable`;
  const isFromWindows = /^#!.*\r/.test(await readFileStart(join(directory, path)));
  return isFromWindows ? `"${program}" has line ends of Windows, so it can't be started; save it with those of Linux (LF)` : undefined;
}

async function readFileStart(file: string): Promise<string> {
  await using handle = await open(file);

  const { buffer, bytesRead } = await handle.read(Buffer.alloc(FIRST_LINE_BYTES), 0, FIRST_LINE_BYTES, 0);
  return buffer.toString('latin1', 0, bytesRead);
}
