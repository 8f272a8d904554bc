import { activityInfo } from '@temporalio/activity';
import { dataFileOf } from '../../../services/base/deletion-vectors.ts';
import { hasCode } from '../../../services/base/errors.ts';
import { inParallel } from '../../../services/base/in-parallel.ts';
import {
  findFiles,
  findObjects,
  findOutsideObjects,
  findRowFiles,
  visibleFiles,
  withLogLengths,
} from '../../../services/datasets/client.ts';
import type { SplitsFile } from '../../../services/datasets/contract.ts';
import type { LeftOut } from '../../../services/datasets/core/left-out.ts';
import { isObjectPath } from '../../../services/datasets/core/object-path.ts';
import { isOutsidePath } from '../../../services/datasets/core/outside-path.ts';
import { isSharedDirectoryPath } from '../../../services/datasets/core/shared-path.ts';
import { type FileLister, unpublishedVersion, versionOf } from '../../../services/datasets/files-contract.ts';
import type { FileSource } from '../../../services/fuxi/core/document/job.ts';
import type { InputFile } from '../../../services/fuxi/core/plan/splits.ts';
import { objectContentVersion } from '../../../services/oss/files-contract.ts';
import { CHUNK_BYTES_DEFAULT, type FileStat, type PanguClient } from '../../../services/pangu/contract.ts';
import { heartbeat, withHeartbeats } from '../../heartbeats.ts';
import { refuse } from '../failures.ts';
import type { FuxiServices } from '../services.ts';

export const LOCATE_CONCURRENCY = 32;
const HEARTBEAT_MS = 5_000;
/** Planning outlasts a short outage of a connection's bucket, but a wrong endpoint fails within a minute. */
const UNREACHABLE_ATTEMPTS = 3;

export interface PlannedFile extends InputFile {
  /** Version of the file at planning time. Readers fail if the path has a different version when they open it. */
  version?: string | undefined;
  /** Files with equal content versions have equal bytes. Absent if unknown, as for `file://` and for files that are being written. */
  contentVersion?: string | undefined;
  /** Modification time. Reveals changes that keep the size and the version, such as writes to a random-access file. */
  changedAtMs?: number | undefined;
  /** The file of another trial is found by the path that it would be published at, and then read where it is stored. */
  storedAt?: string;
  publishedPath?: string;
  /** The file pattern that matched this file. */
  pattern?: string;
  /** Notices about the hidden files that the pattern matches, for the log and for the job's status. Set on one file per pattern. */
  leftOut?: string;
  note?: string;
}

export type InputServices = Pick<
  FuxiServices,
  'pangu' | 'sharedFiles' | 'ossFiles' | 'outsideObjects' | 'sql' | 'sqlTables' | 'withTriedFiles'
>;

interface FindOptions {
  /** Includes `.*` and `_*` files. @default false */
  withHidden?: boolean | undefined;
  /** Costs a call for each file. @default true */
  withNodes?: boolean;
  /** Refuses the files of a Delta, Hudi or Iceberg table. @default !withHidden */
  asRows?: boolean;
  /** The files of other trials keep the paths that they would be published at. @default false */
  asTable?: boolean;
}

/** Expands a task's file patterns when its job is planned. Failures: InputNotFound, InvalidJob. */
export async function findInput(
  services: InputServices,
  task: string,
  sources: FileSource[],
  { withHidden = false, withNodes = true, asRows = !withHidden, asTable = false }: FindOptions = {},
): Promise<PlannedFile[]> {
  const files: PlannedFile[] = [];
  for (const { filePattern, splitBytes } of sources) {
    const findPublished = (): Promise<PlannedFile[]> => find(services, filePattern, { withNodes, asRows });
    const found = await (services.withTriedFiles?.(filePattern, findPublished) ?? findPublished()).catch((error) => {
      if (hasCode(error, 'InvalidJob')) throw refuse('InvalidJob', `task ${task}: ${error.reason}`);
      if (hasCode(error, 'BucketUnreachable') && activityInfo().attempt >= UNREACHABLE_ATTEMPTS)
        throw refuse('StorageFailed', `task ${task}: ${filePattern} can't be read: ${error.reason}`, { cause: error });
      throw hasCode(error, 'ENOENT', 'ENOTDIR', 'EINVAL', 'ENAMETOOLONG', 'NoSuchBucket', 'BucketRefused')
        ? refuse('InputNotFound', `task ${task}: ${filePattern} can't be read: ${error.reason}`, { cause: error })
        : error;
    });
    if (found.length === 0) {
      const hint =
        /[*?[{]/.test(filePattern) && !filePattern.includes('**') && !isObjectPath(filePattern)
          ? `; for the files in directories that match, add /** to it`
          : '';
      throw refuse('InputNotFound', `task ${task}: no file matches ${filePattern}, and no directory of that name has files${hint}`);
    }
    const { visible: input, ...notices } = withHidden ? { visible: found } : visibleFiles(filePattern, found);
    if (input.length === 0)
      throw refuse(
        'InputNotFound',
        `task ${task}: ${filePattern} matches only hidden files, such as ${found[0]!.path}; they are read only if the pattern names them, as /.* and /_* do`,
      );
    for (const each of input) {
      const { storedAt, ...file } = { ...each, splitBytes: splitBytes ?? each.splitBytes, pattern: filePattern };
      if (storedAt === undefined) files.push(file);
      // With its scheme, a tried object would be read from its bucket.
      else if (asTable) files.push(readAs({ ...file, path: storedAt }, file.path.replace(/^oss:\/\//, '')));
      else files.push({ ...file, path: storedAt, publishedPath: file.path });
    }
    Object.assign(files.at(-1)!, notices);
  }
  return files;
}

/** A pattern names objects in a bucket, files in a directory that all nodes mount, or else files in Pangu. */
function find(services: InputServices, pattern: string, options: FindOptions): Promise<PlannedFile[]> {
  if (isObjectPath(pattern)) return findInBucket(services, pattern, options);
  return isSharedDirectoryPath(pattern)
    ? findShared(services.sharedFiles, pattern, options)
    : findInPangu(services.pangu, pattern, options);
}

async function findInPangu(pangu: PanguClient, pattern: string, { withNodes, asRows }: FindOptions): Promise<PlannedFile[]> {
  const found = await withLogLengths(pangu, await withHeartbeats(() => (asRows ? findRowFiles : findFiles)(pangu, pattern)));
  return withNodes ? locateFiles(pangu, found) : found.map((file) => plannedFileOf(file, []));
}

export type ListedFile = Pick<FileStat, 'path' | 'id' | 'size'> & Partial<FileStat>;

export const plannedFileOf = (
  { path, id, version, size, modifiedAtMs, chunkBytes = CHUNK_BYTES_DEFAULT }: ListedFile,
  chunks: PlannedFile['chunks'],
): PlannedFile => ({
  path,
  size,
  splitBytes: chunkBytes,
  chunks,
  version: id,
  contentVersion: version,
  changedAtMs: modifiedAtMs,
});

/** Gives an unpublished file the path by which a task knows it. Readers of rows take its format and its partition from that path. */
export const readAs = (file: PlannedFile, path: string): PlannedFile => ({
  ...file,
  path,
  storedAt: file.path,
  version: unpublishedVersion(file.version!, file.path),
});

/** Adds the nodes that store each file. */
export async function locateFiles(pangu: PanguClient, found: readonly ListedFile[]): Promise<PlannedFile[]> {
  const files: PlannedFile[] = [];
  await inParallel(found.entries(), LOCATE_CONCURRENCY, async ([i, file]) => {
    files[i] = plannedFileOf(file, file.size > 0 ? await locateChunks(pangu, file.path) : []);
    heartbeat(file.path);
  });
  return files;
}

/** Returns the byte range and the replica nodes of each chunk of a file. */
export async function locateChunks(pangu: PanguClient, path: string): Promise<PlannedFile['chunks']> {
  return (await pangu.locate(dataFileOf(path))).map(({ offset, length, nodes }) => ({ offset, length, nodes }));
}

async function findInBucket({ ossFiles, outsideObjects }: InputServices, pattern: string, { asRows }: FindOptions): Promise<PlannedFile[]> {
  const found = await withHeartbeats(() =>
    isOutsidePath(pattern) ? findOutsideObjects(outsideObjects, pattern, { asRows }) : findObjects(ossFiles, pattern, { asRows }),
  );
  return found.map((object) => ({ ...object, contentVersion: objectContentVersion(object), splitBytes: CHUNK_BYTES_DEFAULT, chunks: [] }));
}

/** Finds files in a directory that all nodes share. Such files have no data locality. */
async function findShared(shared: FileLister, pattern: string, { asRows }: FindOptions): Promise<PlannedFile[]> {
  const beat = setInterval(() => heartbeat(pattern), HEARTBEAT_MS);
  try {
    const found = await (asRows ? findRowFiles : findFiles)(shared, pattern);
    return found.map((file) => ({
      path: file.path,
      size: file.size,
      splitBytes: CHUNK_BYTES_DEFAULT,
      chunks: [],
      version: versionOf(file),
      changedAtMs: file.changedAtMs,
    }));
  } finally {
    clearInterval(beat);
  }
}

/** Collects the files' versions and the notices about hidden files, which readers need in addition to the paths. */
export function versionsOf(files: readonly PlannedFile[]): Pick<SplitsFile, 'versions'> & LeftOut {
  const leftOut = files.flatMap(({ leftOut = [] }) => leftOut);
  return {
    ...(files.some(({ version }) => version !== undefined) ? { versions: files.map(({ version = '' }) => version) } : {}),
    ...(leftOut.length > 0 ? { leftOut } : {}),
  };
}
