/** Reads the file order of a checkout (core/reuse/file-order.ts). */
import { readFileSync, realpathSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { digestOf } from '../../../../services/base/digest.ts';
import { BUILD_RECORD, makeCheckoutId } from '../../../../services/fuxi/core/reuse/file-order.ts';
import { comparePaths, isJobDocument, SEARCHED_BYTES_MAX } from '../../../../services/fuxi/core/reuse/used-files.ts';
import { directoriesOf } from './ignored-files.ts';
import { TrackedFiles } from './tracked-files.ts';

export const searchedText = (file: string): string | undefined =>
  statSync(file).size <= SEARCHED_BYTES_MAX ? readFileSync(file, 'latin1') : undefined;

/** @param digest that of the contents. @returns the paths and their directories in groups with equal times, the oldest first */
export async function readOrder(
  root: string,
  paths: readonly string[],
  digest: string,
): Promise<{ order: string[][]; checkoutId: string }> {
  const ordered = paths.filter((path) => !BUILD_RECORD.test(path));
  const byTime = new Map<bigint, string[]>();
  for (const path of [...new Set([...ordered, ...ordered.flatMap(directoriesOf)])].sort(comparePaths)) {
    const { mtimeNs } = statSync(join(root, path), { bigint: true });
    byTime.get(mtimeNs)?.push(path) ?? byTime.set(mtimeNs, [path]);
  }
  const order = [...byTime].sort(([a], [b]) => Number(a - b)).map(([, group]) => group);
  const records = paths.filter((path) => BUILD_RECORD.test(path) && statSync(join(root, path)).isFile());
  const state = JSON.stringify([order, records.map((path) => [path, readFileSync(join(root, path), 'latin1')])]);
  return { order, checkoutId: makeCheckoutId(digest, await digestOf([Buffer.from(state)]), isFreshClone(root, paths)) };
}

/** A clone to which only job documents were added is still fresh. */
function isFreshClone(root: string, paths: readonly string[]): boolean {
  const tracked = new TrackedFiles(root);
  const files = paths.map((path) => realpathSync.native(join(root, path))).filter((path) => statSync(path).isFile());
  const cloned = files.filter((file) => tracked.has(file));
  return files.every((file) => tracked.has(file) || isJobDocument(file, searchedText(file))) && tracked.areFreshlyCloned(cloned);
}
