/**
 * Packs and uploads the programs next to a job document, because nodes can only read what is in Pangu. `feitian job submit` sends:
 *
 *   - a `package` that is not a Pangu path: a local directory, or a `.tgz` file
 *   - an `image` that is not a Pangu path: a tar file
 *   - for tasks without a `package`, the files that they name (`map.py` in `["python3", "map.py"]`) and those that these import or mention
 *   - the requirement files that these programs need
 *
 * All paths are relative to the document.
 */
import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { readFile, stat } from 'node:fs/promises';
import { normalize, resolve } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { digestOf } from '../../../services/base/digest.ts';
import { hasCode } from '../../../services/base/errors.ts';
import { newId } from '../../../services/base/ids.ts';
import { type Archive, makeArchive } from '../../../services/dayu/package/make-archive.ts';
import { findEntries } from '../../../services/dayu/package/pack.ts';
import type { FoundEntry } from '../../../services/dayu/package/walk.ts';
import { SENT_PROGRAMS_DIRECTORY } from '../../../services/fuxi/contract.ts';
import type { PanguClient } from '../../../services/pangu/contract.ts';
import { UsageError } from '../../terminal/action.ts';
import { statIfExists } from '../pangu/pangu-paths.ts';
import { findLibraries } from './library-files.ts';
import { findNamedFiles, type ProgramTexts } from './named-files.ts';

export interface SentArchive {
  /** Content-addressed path in Pangu. */
  path: string;
  archive: Buffer;
  /** The archive's contents, as the document names them. */
  names: string[];
}

/** An image may not fit in memory, so it is streamed from its file. */
export interface SentImage {
  /** Content-addressed path in Pangu. */
  path: string;
  file: string;
}

export interface PackedPrograms {
  /** The document as it is sent, with the Pangu paths of the archives. */
  document: unknown;
  archives: SentArchive[];
  images: SentImage[];
  /** Files that the document names and that are too large to be programs. */
  tooLarge: string[];
  /** Scripts that the document names but that do not exist next to it. */
  missing: string[];
  /** Warnings about directories and patterns that programs mention but whose files are not sent. */
  warnings: string[];
}

const SCRIPT = /^[\w.-][\w./-]*\.(?:py|sh|bash|js|mjs|cjs|ts|rb|pl|awk|php|lua|R)$/;

/** A larger file counts as data and is not packed, because every node would have to download it. */
const NAMED_FILE_BYTES_MAX = 16 * 2 ** 20;
/** An archive is uploaded again after this time, so that the cleanup (clean-sent-programs.ts) does not delete it as abandoned. */
const REUPLOAD_AFTER_MS = 86_400_000;

type JsonObject = Record<string, unknown>;
export const isObject = (value: unknown): value is JsonObject => typeof value === 'object' && value !== null && !Array.isArray(value);

/** @param home the directory in Pangu below which the programs go: that of a team, whose members may write nowhere else */
export async function packPrograms(given: unknown, directory: string, cluster: string, home = ''): Promise<PackedPrograms> {
  const document = withCluster(withoutSchema(given), cluster);
  if (!isObject(document) || !isObject(document.tasks))
    return { document, archives: [], images: [], tooLarge: [], missing: [], warnings: [] };
  const archives: SentArchive[] = [];
  const images: SentImage[] = [];
  const add = ({ archive, digest }: Archive, names: string[]): string => {
    const path = `pangu://${cluster}${home}${SENT_PROGRAMS_DIRECTORY}/${digest}.tgz`;
    archives.push({ path, archive, names });
    return path;
  };

  const tasks: [string, unknown][] = [];
  const texts: ProgramTexts = { commands: [], queries: [], sideInputs: sideInputsOf(document.pipes) };
  for (const [name, task] of Object.entries(document.tasks)) {
    if (!isObject(task)) {
      tasks.push([name, task]);
      continue;
    }
    const { package: archive, image } = task;
    const sent = { ...task };
    if (isLocal(archive)) sent.package = add(await packLocal(archive, directory, name), [archive]);
    if (isLocal(image)) {
      const file = resolve(directory, image);
      const digest = await digestOf(createReadStream(file)).catch((error) => refuseLocal(`tasks.${name}.image`, file, error));
      sent.image = `pangu://${cluster}${home}${SENT_PROGRAMS_DIRECTORY}/${digest}.tar`;
      images.push({ path: sent.image as string, file });
    }
    tasks.push([name, sent]);
    if (archive !== undefined) continue;
    collectProgramTexts(task.run, texts);
    if (isObject(task.checks)) texts.queries.push(...[task.checks.sql].flat().filter((sql) => typeof sql === 'string'));
  }
  const inlineFiles = isObject(document.files) ? document.files : {};
  texts.commands = texts.commands.filter((text) => !Object.hasOwn(inlineFiles, text));

  const isProgram = ({ bytes }: FoundEntry): boolean => bytes <= NAMED_FILE_BYTES_MAX;
  const { files: found, warnings } = await findNamedFiles(texts, directory);
  const tooLarge = found.filter((file) => !isProgram(file)).map(({ path }) => path);
  const programs = found.filter(isProgram);
  const libraries = document.programs === undefined ? await findLibraries(document, programs, directory) : { files: [], fields: {} };
  const files = [...programs, ...libraries.files.filter(({ path }) => !programs.some((file) => file.path === path))];
  const sent = { ...document, ...libraries.fields, tasks: Object.fromEntries(tasks) };
  const names = files.map(({ path }) => path);
  const missing =
    document.programs === undefined
      ? texts.commands.filter((text) => SCRIPT.test(text) && !found.some(({ path }) => path === normalize(text)))
      : [];
  const packed = { archives, images, tooLarge, missing: [...new Set(missing)], warnings };
  if (document.programs !== undefined || files.length === 0) return { document: sent, ...packed };
  return { document: { ...sent, programs: add(await makeArchive(directory, files), names) }, ...packed };
}

const isLocal = (path: unknown): path is string => typeof path === 'string' && !path.includes('://');

/** Drops `$schema`, which is only for editors. */
function withoutSchema(document: unknown): unknown {
  if (!isObject(document)) return document;
  const { $schema: _, ...job } = document;
  return job;
}

/** Qualifies absolute paths, such as `filePattern: /logs/*.log`, with this cluster's name, as `feitian fs` does. */
export function withCluster(document: unknown, cluster: string): unknown {
  if (!isObject(document)) return document;
  const qualify = (path: unknown): unknown => (typeof path === 'string' && path.startsWith('/') ? `pangu://${cluster}${path}` : path);
  const endOf = (end: unknown): unknown =>
    isObject(end) && 'filePattern' in end ? { ...end, filePattern: qualify(end.filePattern) } : end;
  const pipeOf = (pipe: unknown): unknown =>
    isObject(pipe) ? { ...pipe, source: endOf(pipe.source), destination: endOf(pipe.destination) } : pipe;
  const { pipes, after } = document;
  return {
    ...document,
    ...(Array.isArray(pipes) ? { pipes: pipes.map(pipeOf) } : {}),
    ...(isObject(after) && Array.isArray(after.files) ? { after: { ...after, files: after.files.map(qualify) } } : {}),
  };
}

/** Writes the archives and images that Pangu doesn't have yet. */
export async function sendArchives(pangu: PanguClient, archives: readonly SentArchive[], images: readonly SentImage[] = []): Promise<void> {
  const isUploaded = async (path: string): Promise<boolean> =>
    Date.now() - ((await statIfExists(pangu, path))?.modifiedAtMs ?? 0) < REUPLOAD_AFTER_MS;
  try {
    for (const { path, archive } of archives) if (!(await isUploaded(path))) await pangu.writeFile(path, archive, { parents: true });
    for (const { path, file } of images) {
      if (await isUploaded(path)) continue;
      const temporary = `${path}.${newId()}`;
      await pipeline(createReadStream(file), pangu.createWriteStream(temporary, { parents: true }));
      await pangu.rename(temporary, path);
    }
  } catch (error) {
    if (!hasCode(error, 'PermissionDenied')) throw error;
    const advice = 'put a .tgz of your programs where you may write, and name it as the "package" of the tasks';
    throw new Error(`this key cannot send programs, for it may not write to ${SENT_PROGRAMS_DIRECTORY} in Pangu; ${advice}`, {
      cause: error,
    });
  }
}

async function packLocal(name: string, directory: string, task: string): Promise<Archive> {
  const path = resolve(directory, name);
  const found = await stat(path).catch((error) => refuseLocal(`tasks.${task}.package`, path, error));
  if (found.isDirectory()) return makeArchive(path, await findEntries(path));
  const archive = await readFile(path);
  return { archive, digest: createHash('sha256').update(archive).digest('hex') };
}

function refuseLocal(at: string, path: string, error: Error): never {
  throw new UsageError(`${at}: ${path} cannot be read: ${error.message}`);
}

function sideInputsOf(pipes: unknown): string[] {
  const ends = (Array.isArray(pipes) ? pipes : []).map((pipe) => pipe?.destination?.accessPoint);
  return ends.flatMap((end) => (typeof end === 'string' && !end.endsWith(':input') ? end.split(':').slice(1) : []));
}

function collectProgramTexts(run: unknown, { commands, queries }: ProgramTexts): void {
  if (!isObject(run)) return;
  const { command, sql } = run;
  const module = run.module ?? run.python ?? run.typescript;
  if (typeof sql === 'string') queries.push(sql);
  else if (typeof module === 'string') commands.push(module.replace(/#[^#]*$/, ''));
  else if (Array.isArray(command)) commands.push(...command.filter((word) => typeof word === 'string'));
}
