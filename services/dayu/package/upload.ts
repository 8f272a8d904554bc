import { ignoreCodes } from '../../base/errors.ts';
import type { PanguClient } from '../../pangu/contract.ts';
import { packagePath } from '../contract.ts';
import type { Packed } from './pack.ts';

/** Uploads a package to Pangu, atomically, where nodes fetch it. It is named by its checksum. @returns false if it already existed */
export async function uploadPackage(
  pangu: PanguClient,
  { archive, digest, bytes }: Pick<Packed, 'archive' | 'digest' | 'bytes'>,
): Promise<boolean> {
  const path = packagePath(digest);
  if ((await sizeOf(pangu, path)) === bytes) return false;
  await pangu.writeFile(path, archive, { parents: true });
  return true;
}

async function sizeOf(pangu: PanguClient, path: string): Promise<number | undefined> {
  return (await pangu.stat(path).catch(ignoreCodes('ENOENT')))?.size;
}
