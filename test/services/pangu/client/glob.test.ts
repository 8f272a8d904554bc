import { posix } from 'node:path';
import { expect, it } from 'vitest';
import { type GlobEntry, glob } from '../../../../services/pangu/client/glob.ts';
import { PanguError } from '../../../../services/pangu/contract.ts';
import { seededRandom } from '../../../helpers/seeded-random.ts';
import { RUN_SEED } from '../../../helpers/seeds.ts';

it("finds what Node's matcher does, and reads each directory once", async () => {
  const random = seededRandom(RUN_SEED);
  const pick = (names: string[]) => `/${names[random.int(names.length)]}`;
  const pathOf = (directories: string[], names: string[]) =>
    Array.from({ length: random.int(4) }, () => pick(directories)).join('') + pick(names);
  for (let round = 0; round < 100; round++) {
    const files = [...new Set(Array.from({ length: 30 }, () => pathOf(['a', 'b', 'ab'], ['x.jpg', 'y.txt'])))].sort();
    const pattern = pathOf(['a', 'a*', '*', '**', '**'], ['x.jpg', '*.txt', '*', '**']);
    const read: string[] = [];
    const source = {
      cluster: 'test',
      async stat(path: string) {
        if (!files.includes(path)) throw new PanguError('ENOENT', path);
        return { path, type: 'file' as const };
      },
      async *readdir(directory: string) {
        read.push(directory);
        const prefix = posix.join(directory, '/');
        const paths = files.filter((file) => file.startsWith(prefix)).map((file) => prefix + file.slice(prefix.length).split('/')[0]);
        for (const path of new Set(paths)) yield { path, type: files.includes(path) ? ('file' as const) : ('directory' as const) };
      },
    };
    const found = (await glob<GlobEntry>(source, pattern)).map(({ path }) => path);
    expect(found, pattern).toEqual(files.filter((file) => posix.matchesGlob(file, pattern)));
    expect(read).toEqual([...new Set(read)]);
  }
});
