/** Lists the files that came with a job: those of a manifest or an archive in Pangu, and those in its document. */
import { createHash } from 'node:crypto';
import { posix } from 'node:path';
import { Parser } from 'tar';
import { hasCode, tryOr } from '../../../services/base/errors.ts';
import { SENT_PROGRAMS_DIRECTORY } from '../../../services/fuxi/contract.ts';
import type { SharedFiles } from '../../../services/fuxi/core/plan/task-settings.ts';
import { withoutOrder } from '../../../services/fuxi/core/reuse/file-order.ts';
import { SEARCHED_BYTES_MAX, traitsOf } from '../../../services/fuxi/core/reuse/used-files.ts';
import { isManifest, manifestSchema, type ProjectFile } from '../../../services/fuxi/project-contract.ts';
import type { FileStat, PanguClient } from '../../../services/pangu/contract.ts';
import { hashOf } from '../hash.ts';
import { ProgramFiles } from './program-files.ts';

/** A larger archive counts as one file. */
const ARCHIVE_BYTES_MAX = 32 << 20;
const LISTS_CACHED = 32;

export const NO_FILES = new ProgramFiles([]);

/** By version, the oldest entry first. */
const cache = new Map<string, ProgramFiles | undefined>();

/** Undefined if they can't be listed: the archive is missing, large or damaged, or has links. */
export async function readProgramFiles(pangu: PanguClient, { programs, inline }: SharedFiles): Promise<ProgramFiles | undefined> {
  const [sent, written] = await Promise.all([programs, inline].map((path) => (path === undefined ? NO_FILES : readList(pangu, path))));
  return sent && written && joinFiles(sent, written);
}

export const joinFiles = (first: ProgramFiles, second: ProgramFiles): ProgramFiles =>
  second.all.length === 0 ? first : new ProgramFiles([...first.all, ...second.all]);

/** A file that begins with `#!` is executable. */
export const inlineFiles = (texts: Readonly<Record<string, string>> = {}): ProgramFiles =>
  new ProgramFiles(Object.entries(texts).map(([path, text]) => fileOf(path, Buffer.from(text), text.startsWith('#!'))));

const fileOf = (path: string, content: Buffer, isExecutable: boolean): ProjectFile => ({
  path,
  sha256: createHash('sha256').update(content).digest('hex'),
  bytes: content.length,
  ...(isExecutable && { isExecutable }),
  ...traitsOf(path, content.length <= SEARCHED_BYTES_MAX ? content.toString('latin1') : undefined),
});

/** Identifies a file's content. An upload of `job submit` is identified by its name, a content hash, because it is rewritten periodically. */
export async function versionOf(pangu: PanguClient, path: string): Promise<string> {
  if (path.includes(`${SENT_PROGRAMS_DIRECTORY}/`)) return hashOf(withoutOrder(posix.basename(path)));
  const file = await findFile(pangu, path);
  return hashOf([path, file?.version ?? [file?.id, file?.size, file?.modifiedAtMs]]);
}

/** A missing file is not an error here: the attempt that needs it reports it. */
const findFile = (pangu: PanguClient, path: string): Promise<FileStat | undefined> =>
  pangu.stat(path).catch((error) => (hasCode(error, 'ENOENT', 'ENOTDIR', 'EINVAL', 'ENAMETOOLONG') ? undefined : Promise.reject(error)));

async function readList(pangu: PanguClient, path: string): Promise<ProgramFiles | undefined> {
  // A member chooses the names in the team's directory, so the name alone must not identify another team's list.
  const key = `${path} ${await versionOf(pangu, path)}`;
  if (cache.has(key)) return cache.get(key);
  const file = await findFile(pangu, path);
  if (file?.type !== 'file' || file.size > ARCHIVE_BYTES_MAX) return undefined;
  const content = await pangu.readFile(path);
  const files = isManifest(path)
    ? tryOr(() => manifestSchema.parse(JSON.parse(String(content))).files, undefined)
    : await listArchive(content);
  const list = files && new ProgramFiles(files);
  cache.set(key, list);
  if (cache.size > LISTS_CACHED) cache.delete(cache.keys().next().value!);
  return list;
}

export const listArchive = async (archive: Buffer): Promise<ProjectFile[] | undefined> =>
  archive.length > ARCHIVE_BYTES_MAX ? undefined : unpack(archive).catch(() => undefined);

async function unpack(archive: Buffer): Promise<ProjectFile[]> {
  const files: ProjectFile[] = [];
  let bytes = 0;
  const parser: Parser = new Parser({
    strict: true,
    onReadEntry(entry) {
      bytes += entry.size;
      if (entry.type === 'Directory') return void entry.resume();
      if (entry.type !== 'File' || bytes > 4 * ARCHIVE_BYTES_MAX) return parser.abort(new Error('the archive is not read file by file'));
      const pieces: Buffer[] = [];
      entry.on('data', (piece) => pieces.push(piece));
      entry.on('end', () => files.push(fileOf(posix.normalize(entry.path), Buffer.concat(pieces), ((entry.mode ?? 0) & 0o100) !== 0)));
    },
  });
  await new Promise((resolve, reject) => parser.on('end', resolve).on('error', reject).end(archive));
  return files;
}
