import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { withoutTypes } from '../../../../services/fuxi/runner/module/without-types.ts';

let dir: string;
beforeAll(async () => {
  dir = await mkdtemp(join(tmpdir(), 'feitian-test-types-'));
});
afterAll(() => rm(dir, { recursive: true }));

let files = 0;
async function plainOf(source: string): Promise<string | undefined> {
  const file = join(dir, `program-${++files}.ts`);
  await writeFile(file, source);
  return await withoutTypes(file, join(dir, 'plain'));
}

describe('a program in TypeScript', () => {
  test('that needs only types and what Node has is plain JavaScript', async () => {
    const plain = await plainOf(`
      import type { SourceProgram } from 'feitian/sdk';
      import { basename } from 'node:path';
      enum Colour { Red = 3 }
      const waited: number = await Promise.resolve(4);
      export const source = { run: (): unknown[] => [Colour.Red, waited, basename('/a/b')] };`);
    const { source } = await import(/* @vite-ignore */ pathToFileURL(plain!).href);
    expect(source.run()).toEqual([3, 4, 'b']);
  });

  test.each([
    ['a module beside it', `import { a } from './node-under-test.ts'; export const map = a;`],
    ['a package', `import 'zod'; export const map = 1;`],
    ['what another exports', `export * from "./node-under-test.ts";`],
    ['a module later', `export const map = () => import('./node-under-test.ts');`],
    ['to know where it lies', `export const map = import.meta.url;`],
    ['somebody who says what is wrong with it', 'export const map = {;'],
  ])('that needs %s is left to the loader', async (_what, source) => {
    expect(await plainOf(source)).toBeUndefined();
  });
});
