/**
 * Packs and uploads the programs of a job document, because nodes can only read what is in Pangu. `feitian job submit` sends:
 *
 *   - a `package` that is not a Pangu path: a local directory, or a `.tgz` file
 *   - an `image` that is not a Pangu path: a tar file. If there is none, a registry's name is left as it is
 *   - for tasks without a `package`, the document's project (project/)
 *   - without a project, the files that these tasks name (`map.py` in `["python3", "map.py"]`), those that these import or mention, and the
 *     requirement files that they need
 *
 * All paths are relative to the project, or else to the document.
 */

import { createHash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { readFile, stat } from 'node:fs/promises';
import { resolve } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { digestOf } from '../../../services/base/digest.ts';
import { hasCode } from '../../../services/base/errors.ts';
import { newId } from '../../../services/base/ids.ts';
import type { Archive } from '../../../services/dayu/package/make-archive.ts';
import { SENT_PROGRAMS_DIRECTORY } from '../../../services/fuxi/contract.ts';
import { isObject } from '../../../services/fuxi/core/document/query-files.ts';
import { isInRegistry } from '../../../services/fuxi/core/images/reference.ts';
import type { ProjectFile } from '../../../services/fuxi/project-contract.ts';
import type { PanguClient } from '../../../services/pangu/contract.ts';
import { UsageError } from '../../terminal/action.ts';
import { statFile } from './matching-files.ts';
import {
  addArchive,
  addNotes,
  type Context,
  commandOf,
  inlineFilesOf,
  isLocal,
  type JobDocument,
  type JsonObject,
  type PackedPrograms,
  type PackOptions,
  type SentArchive,
  type SentImage,
} from './packing.ts';
import { choosePackageEntries } from './project/choose-files.ts';
import { assertProfileIsSent } from './project/dbt-profile.ts';
import { findProject } from './project/find-project.ts';
import { withModelFiles } from './project/model-files.ts';
import { packArchive } from './project/pack-archive.ts';
import type { PackedProject } from './project/pack-project.ts';
import { readQueryFiles } from './project/query-files.ts';
import { isRecentUpload, sendProject } from './project/send-project.ts';
import { packSharedFiles } from './shared-files.ts';

/** @param directory that of the document. Errors: UsageError. */
export async function packPrograms(given: unknown, directory: string, cluster: string, options: PackOptions = {}): Promise<PackedPrograms> {
  const written = withCluster(withModelFiles(withoutSchema(given), directory), cluster);
  const packed: PackedPrograms = { document: written, archives: [], images: [], tooLarge: [], missing: [], warnings: [] };
  if (!isObject(written) || !isObject(written.tasks)) return packed;
  // A dbt project needs all its files, and has none of those that imply a project.
  const hasDbt = Object.values(written.tasks).some((task) => isObject(task) && isObject(task.run) && task.run.dbt && !task.package);
  const named = written.project ?? (hasDbt && written.files === undefined ? '.' : undefined);
  const project = findProject(named, directory, { mayBeImplied: options.source !== 'stdin' && !options.asReleased });
  const document = readQueryFiles(written, project, inlineFilesOf(written)) as JobDocument;
  for (const [name, task] of Object.entries(written.tasks)) {
    if (!isObject(task) || !isObject(task.run) || !task.run.dbt) continue;
    if (isLocal(task.package)) assertProfileIsSent(resolve(project.directory, task.package), name, task);
    else if (task.package === undefined && project.kind !== 'none' && document.programs === undefined)
      assertProfileIsSent(project.directory, name, task);
  }
  const uploads = `pangu://${cluster}${options.home ?? ''}${SENT_PROGRAMS_DIRECTORY}`;
  const context = { packed, project, uploads, options };
  const tasks: [string, unknown][] = [];
  for (const [name, task] of Object.entries(document.tasks))
    tasks.push([name, isObject(task) ? await packTask(context, name, task) : task]);
  const fields = document.programs === undefined ? await packSharedFiles(context, document) : {};
  return { ...packed, document: { ...document, tasks: Object.fromEntries(tasks), ...fields } };
}

/** @returns the task with the Pangu paths of its package and its image */
async function packTask(context: Context, name: string, task: JsonObject): Promise<JsonObject> {
  const { package: archive, image } = task;
  const sent = { ...task };
  if (isLocal(archive)) sent.package = addArchive(context, await packLocal(context, archive, name, task), [archive]);
  if (isLocal(image)) {
    const file = resolve(context.project.directory, image);
    if (!statFile(file)) {
      if (isInRegistry(image)) return sent;
      throw new UsageError(`tasks.${name}.image: there is no file ${file}; a name in a registry needs a tag, as in python:3.12-slim`);
    }
    const digest = await digestOf(createReadStream(file)).catch((error) => refuseLocal(`tasks.${name}.image`, file, error));
    sent.image = `${context.uploads}/${digest}.tar`;
    context.packed.images.push({ path: sent.image as string, file });
  }
  return sent;
}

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

/** Writes the archives, images and files of a project that Pangu doesn't have yet. `announce` is told those files first. */
export async function sendArchives(
  pangu: PanguClient,
  archives: readonly SentArchive[],
  images: readonly SentImage[] = [],
  project?: PackedProject,
  announce: (files: ProjectFile[]) => void = () => {},
): Promise<void> {
  try {
    if (project) await sendProject(pangu, project, announce);
    for (const { path, archive } of archives)
      if (!(await isRecentUpload(pangu, path))) await pangu.writeFile(path, archive, { parents: true });
    for (const { path, file } of images) {
      if (await isRecentUpload(pangu, path)) continue;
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

async function packLocal(context: Context, name: string, task: string, fields: JsonObject): Promise<Archive> {
  const path = resolve(context.project.directory, name);
  const found = await stat(path).catch((error) => refuseLocal(`tasks.${task}.package`, path, error));
  if (found.isDirectory()) {
    const { entries, warnings } = await choosePackageEntries(path, fields);
    addNotes(context, warnings);
    return packArchive(path, entries, commandOf(fields));
  }
  const archive = await readFile(path);
  return { archive, digest: createHash('sha256').update(archive).digest('hex') };
}

function refuseLocal(at: string, path: string, error: Error): never {
  throw new UsageError(`${at}: ${path} cannot be read: ${error.message}`);
}
