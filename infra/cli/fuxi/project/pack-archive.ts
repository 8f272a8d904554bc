/** Packs a local `package`, or the files that tasks name. */
import { join } from 'node:path';
import { type Archive, makeArchive } from '../../../../services/dayu/package/make-archive.ts';
import type { FoundEntry } from '../../../../services/dayu/package/walk.ts';
import { commandComparesTimes, timeOfRank } from '../../../../services/fuxi/core/reuse/file-order.ts';
import { traitsOf } from '../../../../services/fuxi/core/reuse/used-files.ts';
import { IgnoredFiles } from './ignored-files.ts';
import { readOrder, searchedText } from './read-order.ts';

/** Each file order is another upload. So an archive has one only if the command, or a file that is no library or build output, compares times. */
export async function packArchive(directory: string, entries: readonly FoundEntry[], command: readonly unknown[]): Promise<Archive> {
  const plain = await makeArchive(directory, entries);
  const ignored = new IgnoredFiles(directory);
  const comparesTimes = ({ kind, path }: FoundEntry): boolean =>
    kind === 'file' && !ignored.reasonFor(path, false) && traitsOf(path, searchedText(join(directory, path))).comparesTimes === true;
  if (!commandComparesTimes(command) && !entries.some(comparesTimes)) return plain;
  const paths = entries.flatMap(({ kind, path }) => (kind === 'symlink' ? [] : path));
  const { order, checkoutId } = await readOrder(directory, paths, plain.digest);
  const times = new Map(order.flatMap((group, rank) => group.map((path) => [path, timeOfRank(checkoutId, rank)])));
  const timed = entries.map((entry) => ({ ...entry, mtime: times.get(entry.path) }));
  return { archive: (await makeArchive(directory, timed)).archive, digest: checkoutId };
}
