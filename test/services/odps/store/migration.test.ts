import postgres from 'postgres';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { migrateDatabase } from '../../../../infra/database.ts';
import { applyMigrations, prepareMigrations, readMigrations } from '../../../../infra/schema-migrations.ts';
import { type OpenDatabase, openDatabase } from '../../../../services/base/database.ts';
import { readTableAt } from '../../../../services/odps/store/read-table-at.ts';
import { readTables } from '../../../../services/odps/store/read-tables.ts';
import { listSchemas } from '../../../../services/odps/store/schema-store.ts';
import { type TestPostgres, withPostgres } from '../../../helpers/postgres.ts';

/** When the first tables were made, without states. */
const FIRST_TABLES = 1_797_989_547_248;
let server: TestPostgres;
let database: OpenDatabase;
beforeAll(async () => {
  server = await withPostgres();
  database = openDatabase(server.url);
});
afterAll(async () => {
  await database?.close();
  await server?.stop();
});

test('tables from before there were states are whole after the migration', async () => {
  const sql = postgres(server.url, { max: 1 });
  await prepareMigrations(sql);
  await applyMigrations(sql, readMigrations().split(FIRST_TABLES).until);
  await sql`insert into odps.tables (name, owner, columns) values ('sales', 'user/root', '[{"name": "city", "type": "VARCHAR"}, {"name": "total", "type": "DECIMAL(38,0)"}]')`;
  await sql`insert into odps.tables (name, owner, columns) values ('empty', 'user/ann', '[{"name": "x", "type": "INTEGER"}]')`;
  await sql`insert into odps.tables (name, owner, columns) values ('eu.sales', 'user/ann', '[{"name": "x", "type": "INTEGER"}]')`;
  await sql`insert into odps.table_files (path, "table", bytes, rows) values ('/.odps/tables/a.parquet', 'sales', 700, 3), ('/.odps/tables/b.parquet', 'sales', 500, 1)`;
  await sql.end();

  await migrateDatabase(server.url);
  const [empty, sales] = await readTables(database.db, ['sales', 'empty']);
  const file = { partition: [], ranges: null };
  expect(sales).toEqual({
    id: expect.any(String),
    name: 'sales',
    owner: 'user/root',
    version: 1,
    columns: [
      { id: 1, name: 'city', type: 'VARCHAR' },
      { id: 2, name: 'total', type: 'DECIMAL(38,0)' },
    ],
    partitionedBy: [],
    comment: null,
    query: null,
    files: [
      { path: '/.odps/tables/a.parquet', size: 700, rows: 3, ...file },
      { path: '/.odps/tables/b.parquet', size: 500, rows: 1, ...file },
    ],
  });
  expect((await listSchemas(database.db)).map(({ name }) => name)).toEqual(['public', 'eu']);
  expect(empty).toMatchObject({ name: 'empty', version: 1, files: [] });
  expect(await readTableAt(database.db, 'sales', { atMs: Date.now() + 1_000 })).toEqual(sales);
});
