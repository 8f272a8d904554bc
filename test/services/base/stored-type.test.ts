import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { parseType } from '../../../services/base/column-type.ts';
import { type StorageForm, storableSubstitute, storedSql } from '../../../services/base/stored-type.ts';
import { RUN_SEED, seeds } from '../../helpers/seeds.ts';
import { castFile, cellsQuery, openPeer, type Peer, typedTable } from '../../helpers/typed-tables.ts';

let peer: Peer;
let directory: string;
beforeAll(async () => {
  peer = await openPeer();
  directory = await mkdtemp(join(tmpdir(), 'feitian-test-stored-'));
});
afterAll(async () => {
  peer.close();
  await rm(directory, { recursive: true });
});

const FORMS: StorageForm[] = ['task', 'table', 'transit'];

test.each(Array.from({ length: seeds(24) }, (_, round) => RUN_SEED + round))('casts restore each stored value: %i', async (seed) => {
  const { columns, rows } = typedTable(seed);
  const form = FORMS[seed % FORMS.length]!;
  const path = join(directory, `${seed}.parquet`);
  await peer.connection.run(`create or replace table given as ${rows(1, 2, 3, 4, 5, 6, 7, 8)}`);
  const stored = columns.map(({ name, shape }) => `${storedSql(name, parseType(shape.sql), form)} as ${name}`);
  await peer.connection.run(`copy (select id, ${stored} from given) to '${path}'`);
  expect(await peer.cells(cellsQuery(castFile(path, columns), columns))).toEqual(await peer.cells(cellsQuery('given', columns)));
});

test.each([
  ['row(1, 2)', 'JSON'],
  ['sum(1) export_state', 'BLOB'],
])('%s must be cast to %s', async (value, substitute) => {
  const [type] = await peer.cells(`select typeof(v) from (select ${value} as v)`);
  expect(storableSubstitute(parseType(type!))).toBe(substitute);
  await peer.connection.run(`select v::${substitute} from (select ${value} as v)`);
});
