/** Tables whose columns have the types and the form that release 0.4 gave them. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { sql } from 'drizzle-orm';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { newId } from '../../../../services/base/ids.ts';
import type { SqlTables, TableDestination, TableRows } from '../../../../services/fuxi/tables-contract.ts';
import { createSqlTables } from '../../../../services/odps/client.ts';
import { type EngineUnderTest, startEngine } from './engine-under-test.ts';

let odps: EngineUnderTest;
let tables: SqlTables;
let dataDir: string;
beforeAll(async () => {
  odps = await startEngine();
  dataDir = await mkdtemp(join(tmpdir(), 'feitian-test-portable-'));
  tables = createSqlTables({ db: odps.db, pangu: odps.pangu, dataDir });
});
afterAll(async () => {
  await odps?.stop();
  await rm(dataDir, { recursive: true, force: true });
});

const answerTo = async (query: string): Promise<string> => (await odps.ask(query)).rows.join(' ');
const { signal } = new AbortController();

/** The rows of a task that gives these sums, which it stores as decimals. */
async function sums(...totals: number[]): Promise<TableRows> {
  const name = `task_${totals.join('_')}`;
  await odps.ask(`create table ${name} as select 1 as id, unnest([${totals}])::decimal(38, 0) as total`);
  const { files } = (await tables.read(name)) as TableRows;
  const columns = [
    { name: 'id', type: 'INTEGER' },
    { name: 'total', type: 'HUGEINT' },
  ];
  return { files, columns, program: { hash: 'sums', isTyped: true } };
}

async function load(destination: TableDestination, rows: TableRows): Promise<void> {
  const runId = newId();
  const loaded = await tables.load({ destination, rows, owner: 'ann' }, `/${runId}`, signal);
  await odps.pangu.publish(runId, [], { tables: (await tables.change([loaded])).change });
}

async function createInEarlierForm(name: string, columns: string): Promise<void> {
  await odps.ask(`create table ${name} (${columns})`);
  const earlier = (await odps.store.read([name]))[0]!.columns.map(({ isPortable: _, ...column }) => column);
  await odps.db.execute(sql`update odps.tables set columns = ${JSON.stringify(earlier)}::jsonb where name = ${name}`);
}

test('a table keeps the type of 0.4 in an append, and takes the exact one when it follows its program', async () => {
  const rows = await sums(90);
  await load({ table: 'summed' }, { ...rows, columns: rows.columns.with(1, { name: 'total', type: 'DECIMAL(38,0)' }) });
  await load({ table: 'summed', append: true }, await sums(150));
  expect(await answerTo('select total, typeof(total) from summed order by 1')).toBe('90,DECIMAL(38,0) 150,DECIMAL(38,0)');
  await load({ table: 'summed' }, await sums(210));
  expect(await answerTo('select total // 60, typeof(total) from summed')).toBe('3,HUGEINT');
  expect(await answerTo('select typeof(total) from summed at (version => 1)')).toBe('DECIMAL(38,0)');
});

test('an interval column of 0.4 refuses what it would cut, and says how to convert it', async () => {
  await createInEarlierForm('earlier', 'gap interval');
  await odps.ask("insert into earlier values ('1 day'), ('2 days')");
  const insert = "insert into earlier (gap) values ('-1 microsecond')";
  const hint = expect.stringContaining('alter table … alter "gap" type interval');
  await expect(odps.ask(insert)).rejects.toMatchObject({ details: { hint } });
  await odps.ask('alter table earlier alter "gap" type interval');
  await odps.ask(insert);
  expect(await answerTo('select gap::varchar from earlier order by gap')).toBe('-00:00:00.000001 1 day 2 days');
});

test('a variant of 0.4 has the same values before and after its conversion', async () => {
  await createInEarlierForm('variants', 'v variant');
  await odps.ask("insert into variants from (values ({a: 1}::variant), ('bytes'::blob::variant))");
  const shown = 'select v::varchar, variant_typeof(v) from variants order by 1';
  expect(await answerTo(shown)).toBe("bytes,BLOB {'a': 1},OBJECT(a)");
  await odps.ask('alter table variants alter v type variant');
  expect((await odps.store.read(['variants']))[0]!.columns).toMatchObject([{ isPortable: true }]);
  expect(await answerTo(shown)).toBe("bytes,BLOB {'a': 1},OBJECT(a)");
});
