import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DuckDBInstance } from '@duckdb/node-api';
import { expect, onTestFinished, test } from 'vitest';
import { COLUMNS_KEY } from '../../../../services/fuxi/core/columns/merge-columns.ts';
import { readDeclaredSchema } from '../../../../services/fuxi/functions/read-schema.ts';

test.each([
  ['INTEGER', 1],
  ['INTEGER); select (1', undefined],
])('a footer that declares the type %s gives %s columns', async (name, count) => {
  const directory = await mkdtemp(join(tmpdir(), 'feitian-test-footer-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  const [path, declared] = [join(directory, 'rows.parquet'), JSON.stringify([{ name: 'n', type: { kind: 'scalar', name } }])];
  const connection = await (await DuckDBInstance.create()).connect();
  await connection.run(`copy (select 1 as n) to '${path}' (kv_metadata {'${COLUMNS_KEY}': '${declared}'})`);
  expect((await readDeclaredSchema(path, await readFile(path)))?.columns.length).toBe(count);
});
