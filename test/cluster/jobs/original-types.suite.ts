import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { newId } from '../../../services/base/ids.ts';
import { resultOf, type TestCluster } from '../../helpers/cluster.ts';
import { pipelines } from '../../helpers/pipelines.ts';
import { lacksPythonTables } from '../../services/fuxi/functions/table-tasks.ts';
import { writeFiles } from '../../services/libraries/tiny-packages.ts';

const SOURCE = `import numpy as np, pyarrow as pa
def make(city):
    return pa.table({'city': pa.array([city]).dictionary_encode(), 'vector': [np.ones(2, 'float16')]})
def columns():
    return {'vector': np.ones(2, 'uint8')}
def items(table):
    return {'seen': str(table['vector'].type.value_type)}
def cities(table):
    return {'seen': ' '.join([items(table)['seen'], *table['city'].chunk(0).dictionary.to_pylist()])}`;

export const originalTypesSuite = (cluster: () => TestCluster) =>
  describe("Python's types", () => {
    const directory = mkdtempSync(join(tmpdir(), 'feitian-test-originals-'));
    afterAll(() => rmSync(directory, { recursive: true }));
    const { succeed } = pipelines(cluster);

    async function run(city: string[]) {
      const task = (name: string) => ({ run: { python: `steps.py#${name}` }, cache: true });
      const tasks = {
        make: { ...task('make'), forEach: { city }, checks: { unique: ['city'] }, output: { table: 'vectors' } },
        cities: { ...task('cities'), input: 'make', batches: 1, result: true },
        columns: task('columns'),
        items: { ...task('items'), input: 'columns', cache: false, result: true },
      };
      writeFiles(directory, { 'steps.py': SOURCE, 'job.json': JSON.stringify({ name: 'originals', requirements: ['numpy'], tasks }) });
      const id = newId('originals');
      await succeed('job', 'submit', join(directory, 'job.json'), '--id', id, '--wait');
      return resultOf(cluster().temporal.workflow.getHandle(id));
    }

    it.skipIf(lacksPythonTables())(
      'a table keeps its original types through checks, loads and skipped tasks',
      { timeout: 600_000 },
      async () => {
        const warnings = [expect.stringMatching(/^columns: a dictionary of equally long arrays is one row/)];
        expect(await run(['Ulm', 'Bern'])).toMatchObject({
          values: { cities: Array(2).fill({ seen: 'halffloat Bern Ulm' }), items: [{ seen: 'uint8' }] },
          warnings,
        });
        expect(await run(['Ulm', 'Bern', 'Aix'])).toMatchObject({
          values: { cities: Array(3).fill({ seen: 'halffloat Aix Bern Ulm' }), items: [{ seen: 'uint8' }] },
          tasks: { make: { skipped: 2 }, columns: { skipped: 1 } },
          warnings,
        });
      },
    );
  });
