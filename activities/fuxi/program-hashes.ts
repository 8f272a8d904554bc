/** Hashes everything of a task that is not its input: its definition, its libraries and its program files. Skipping and lineage compare these. */
import { createHash } from 'node:crypto';
import { posix } from 'node:path';
import { Parser } from 'tar';
import { hasCode } from '../../services/base/errors.ts';
import { SENT_PROGRAMS_DIRECTORY } from '../../services/fuxi/contract.ts';
import type { Job, Task } from '../../services/fuxi/core/job.ts';
import type { Fingerprints } from '../../services/fuxi/core/planned-job.ts';
import { definitionOf } from '../../services/fuxi/core/task-definition.ts';
import { entryScripts, SOURCE_FILE, usedFiles } from '../../services/fuxi/core/used-files.ts';
import type { FileStat, PanguClient } from '../../services/pangu/contract.ts';
import { hashOf } from './hash.ts';

type Files = Map<string, { hash: string; text: string | undefined }>;

/** A larger archive counts as one file. */
const ARCHIVE_BYTES_MAX = 32 << 20;
const TEXT_BYTES_MAX = 256 * 1024;
/** With more files, a task has one hash for all of them, so that the plan of 100 tasks fits a payload. */
const NAMED_FILES_MAX = 50;
const ARCHIVES_CACHED = 32;
/** The names of hashes that stand for files which are not listed. */
const BUNDLES = ['its package', 'its image', 'its module', 'its programs', 'a program file'];

/** Unpacked archives by version, the oldest entry first. */
const archiveCache = new Map<string, Files | undefined>();

/** Returns the hashes by display name, such as `its query` or `clean.py`, for messages like "… changed". `job` must be linked to its tables. */
export async function programHashes(pangu: PanguClient, job: Job, task: Task): Promise<Fingerprints> {
  const { program, programs, image } = task;
  const module = 'module' in program && program.module.startsWith('pangu://') ? program.module.split('#')[0] : undefined;
  const uploaded = programs === undefined ? new Map() : await readArchive(pangu, programs);
  const files: Files = new Map([...(uploaded ?? []), ...inlineFiles(job)]);
  const wholeFiles = {
    'its package': task.package,
    'its image': image,
    'its module': module,
    'its programs': uploaded ? undefined : programs,
  };
  const hashes: Fingerprints = {};
  for (const [name, path] of Object.entries(wholeFiles)) if (path !== undefined) hashes[name] = await versionOf(pangu, path);
  const isOpaque = Object.keys(hashes).length > 0;

  const texts = new Map([...files].map(([path, { text }]) => [path, text]));
  const all = Object.values(job.tasks).map((each) => each.program);
  // The other steps of a pipeline share these files, and any script may be one of theirs.
  if (job.partOf !== undefined) all.push(...[...files.keys()].filter((path) => SOURCE_FILE.test(path)).map((path) => ({ module: path })));
  const used = (isOpaque ? [...files.keys()] : usedFiles(program, all, texts)).sort().map((path) => [path, files.get(path)!.hash] as const);
  // A script that was too large to scan may read anything.
  const mayReadHour = (path: string): boolean => texts.get(path)?.toUpperCase().includes('HOUR') ?? SOURCE_FILE.test(path);
  const readsHour = isOpaque || 'command' in program || used.length === 0 || used.some(([path]) => mayReadHour(path));
  for (const [name, part] of Object.entries(definitionOf(task, readsHour))) hashes[name] = hashOf(part);
  return { ...hashes, ...(used.length > NAMED_FILES_MAX ? { 'a program file': hashOf(used) } : Object.fromEntries(used)) };
}

/** The scripts of a task that its `hashes` do not cover, because they are on the nodes. */
export const unhashedScripts = ({ program }: Task, hashes: Fingerprints): string[] =>
  BUNDLES.some((name) => name in hashes)
    ? []
    : entryScripts(program).filter((script) => !Object.keys(hashes).some((path) => path.endsWith(script)));

/** The hashes of all tasks of a job, by task. */
export async function jobProgramHashes(pangu: PanguClient, job: Job): Promise<Record<string, Fingerprints>> {
  const hashes: Record<string, Fingerprints> = {};
  for (const task of Object.values(job.tasks)) hashes[task.name] = await programHashes(pangu, job, task);
  return hashes;
}

const fileOf = (path: string, bytes: Buffer, isExecutable: boolean) => ({
  hash: hashOf([createHash('sha256').update(bytes).digest('hex'), isExecutable]),
  text:
    (SOURCE_FILE.test(path) || bytes.toString('latin1', 0, 2) === '#!') && bytes.length <= TEXT_BYTES_MAX ? bytes.toString() : undefined,
});

const inlineFiles = ({ files = {} }: Job): Files =>
  new Map(Object.entries(files).map(([path, text]) => [path, fileOf(path, Buffer.from(text), text.startsWith('#!'))]));

/** Identifies a file's content. An upload of `job submit` is identified by its name, a content hash, because it is rewritten periodically. */
async function versionOf(pangu: PanguClient, path: string): Promise<string> {
  if (path.includes(`${SENT_PROGRAMS_DIRECTORY}/`)) return hashOf(posix.basename(path));
  const file = await findFile(pangu, path);
  return hashOf([path, file?.version ?? [file?.id, file?.size, file?.modifiedAtMs]]);
}

/** A missing file is not an error here: the attempt that needs it reports it. */
const findFile = (pangu: PanguClient, path: string): Promise<FileStat | undefined> =>
  pangu.stat(path).catch((error) => (hasCode(error, 'ENOENT', 'ENOTDIR', 'EINVAL', 'ENAMETOOLONG') ? undefined : Promise.reject(error)));

/** Undefined if the archive is missing, large or damaged, or has links. */
async function readArchive(pangu: PanguClient, path: string): Promise<Files | undefined> {
  const version = await versionOf(pangu, path);
  if (archiveCache.has(version)) return archiveCache.get(version);
  const file = await findFile(pangu, path);
  if (file?.type !== 'file' || file.size > ARCHIVE_BYTES_MAX) return undefined;
  const files = await unpack(await pangu.readFile(path)).catch(() => undefined);
  archiveCache.set(version, files);
  if (archiveCache.size > ARCHIVES_CACHED) archiveCache.delete(archiveCache.keys().next().value!);
  return files;
}

async function unpack(archive: Buffer): Promise<Files> {
  const files: Files = new Map();
  let bytes = 0;
  const parser: Parser = new Parser({
    strict: true,
    onReadEntry(entry) {
      bytes += entry.size;
      if (entry.type === 'Directory') return void entry.resume();
      if (entry.type !== 'File' || bytes > 4 * ARCHIVE_BYTES_MAX) return parser.abort(new Error('the archive is not read file by file'));
      const path = posix.normalize(entry.path);
      const pieces: Buffer[] = [];
      entry.on('data', (piece) => pieces.push(piece));
      entry.on('end', () => files.set(path, fileOf(path, Buffer.concat(pieces), ((entry.mode ?? 0) & 0o100) !== 0)));
    },
  });
  await new Promise((resolve, reject) => parser.on('end', resolve).on('error', reject).end(archive));
  return files;
}
