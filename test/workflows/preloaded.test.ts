import { build } from 'esbuild';
import { expect, test } from 'vitest';

async function modulesWithSchemas(entry: string): Promise<string[]> {
  const { metafile } = await build({ entryPoints: [entry], bundle: true, packages: 'external', metafile: true, write: false });
  return Object.entries(metafile.inputs).flatMap(([file, { imports }]) => (imports.some(({ path }) => path === 'zod') ? file : []));
}

test('all Zod schemas of workflows are preloaded, so that no workflow builds them at its start', async () => {
  const [used, preloaded] = [await modulesWithSchemas('workflows/index.ts'), await modulesWithSchemas('workflows/preloaded.ts')];
  expect(used.length).toBeGreaterThan(20);
  expect(used.filter((file) => !preloaded.includes(file))).toEqual([]);
});
