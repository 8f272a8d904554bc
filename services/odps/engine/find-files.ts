/** Resolves a statement's path to one file, all below a directory, or all that match a pattern. */

import { hasCode } from '../../base/errors.ts';
import {
  findObjects,
  findRowFiles,
  isSharedDirectoryPath,
  SharedFiles,
  type VisibleFiles,
  visibleFiles,
  withLogLengths,
} from '../../datasets/client.ts';
import { versionOf } from '../../datasets/files-contract.ts';
import type { ServiceClient } from '../../kuafu/contract.ts';
import type { ossFilesService } from '../../oss/files-contract.ts';
import type { PanguClient } from '../../pangu/contract.ts';
import { SqlError } from '../contract.ts';
import type { NamedFiles } from './name-tables.ts';

export interface FoundFile {
  path: string;
  size: number;
  /** Pins reads to this file, so that a replacement is never read instead. */
  version?: string;
  /** This version's content is immutable. */
  isFixed?: boolean;
}

export interface FileServices {
  pangu: Pick<PanguClient, 'glob' | 'stat' | 'readdir' | 'open'>;
  objects: ServiceClient<typeof ossFilesService>;
  sharedDirectories?: readonly string[];
}

export async function findFiles(
  services: FileServices,
  { path, position }: Pick<NamedFiles, 'path' | 'position'>,
): Promise<VisibleFiles<FoundFile>> {
  const found = await find(services, path).catch((error) => {
    if (hasCode(error, 'InvalidJob')) throw new SqlError('InputCorrupt', error.reason, { cause: error, details: { position } });
    if (!hasCode(error, 'EINVAL', 'ENAMETOOLONG', 'ENOTDIR', 'NoSuchBucket')) throw error;
    throw new SqlError('UnknownTable', `${path} can't be read: ${error.reason}`, { cause: error, details: { position } });
  });
  const files = visibleFiles(path, found);
  if (files.visible.length === 0) throw new SqlError('UnknownTable', `no file matches ${path}`, { details: { position } });
  return files;
}

async function find({ pangu, objects, sharedDirectories = [] }: FileServices, pattern: string): Promise<FoundFile[]> {
  if (pattern.startsWith('oss://'))
    return (await findObjects(objects, pattern, { asRows: true })).map((object) => ({ ...object, isFixed: true }));
  if (isSharedDirectoryPath(pattern)) {
    const found = await findRowFiles(new SharedFiles(sharedDirectories), pattern);
    return found.map((file) => ({ path: file.path, size: file.size, version: versionOf(file) }));
  }
  // Pangu files are append-only, except random-access files.
  return (await withLogLengths(pangu, await findRowFiles(pangu, pattern))).map(({ path, size, id, kind }) => ({
    path,
    size,
    ...(id === undefined ? {} : { version: id, isFixed: kind !== 'random' }),
  }));
}
