/** Format 3 of tables, beside processes and tables of 0.4. The tests share one cluster, which gets the format in the last ones. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { sql } from 'drizzle-orm';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { newId } from '../../../../services/base/ids.ts';
import type { SqlTables, TableDestination, TableRows } from '../../../../services/fuxi/tables-contract.ts';
import { readUpgradeRecord } from '../../../../services/hosts/upgrade-record.ts';
import { createSqlTables } from '../../../../services/odps/client.ts';
import { METRICS_SERVICE } from '../../../../services/shennong/contract.ts';
import { askIn, type EngineUnderTest, ROOT, startEngine } from './engine-under-test.ts';

let odps: EngineUnderTest;
let tables: SqlTables;
let dataDir: string;
beforeAll(async () => {
  odps = await startEngine();
  dataDir = await mkdtemp(join(tmpdir(), 'feitian-test-portable-'));
  tables = createSqlTables({ db: odps.db, pangu: odps.pangu, nuwa: odps.cluster.cluster.nuwa, dataDir });
});
afterAll(async () => {
  await odps?.stop();
  await rm(dataDir, { recursive: true, force: true });
});

const answerTo = async (query: string): Promise<string> => (await odps.ask(query)).rows.join(' ');
const recorded = async () => (await readUpgradeRecord(odps.cluster.cluster.nuwa)).written.formats;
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

test('while 0.4 runs, new columns get its types, with a warning', async () => {
  const attributes = { version: '0.4.0' };
  const older = await odps.cluster.cluster.nuwa.register(METRICS_SERVICE, 'older', { address: 'http://127.0.0.1:1', attributes });
  onTestFinished(() => older.unregister());
  const session = await odps.engine.open(ROOT);
  onTestFinished(() => session.close());
  const warning = "the column total gets the type DECIMAL(38,0), because tables can't store HUGEINT until all hosts are up";

  const created = await session.prepare('create table earlier as select sum(90) as total, interval 1 day as gap, 7::ubigint as id');
  expect((await created.run([], signal)).notes).toEqual([expect.stringContaining(warning)]);
  expect((await odps.ask('from earlier')).columns).toEqual(['total DECIMAL(38,0)', 'gap INTERVAL', 'id UBIGINT']);
  await expect(odps.ask('create table refused as select [interval 1 day] as gaps')).rejects.toThrow('until all hosts are up');
  await expect(odps.ask('create table refused as select [1::variant] as v')).rejects.toThrow('until all hosts are up');
  await odps.ask("create table variants as from (values ({a: 1}::variant), ('bytes'::blob::variant)) t(v)");

  const rows = await sums(90);
  expect(await tables.earlierTypes({ table: 'appended' }, rows)).toEqual([expect.stringContaining(warning)]);
  for (const table of ['appended', 'replaced']) await load({ table }, rows);
  expect(await recorded()).toEqual({});
});

test('the way back stays open until a table needs the format', async () => {
  await odps.ask("create table plain as select 'a'::enum('b', 'a') as e, [1, 2] as a, now()::timestamp_s as s, 1::utinyint as u");
  await odps.ask("insert into earlier values (1, '2 days', 8)");
  await load({ table: 'appended', append: true }, await sums(150));
  expect(await tables.loadProblem({ table: 'planned' }, [{ name: 'total', type: 'HUGEINT' }])).toBeUndefined();
  const session = await odps.engine.open(ROOT);
  onTestFinished(() => session.close());
  await askIn(session, 'create temp table own as select sum(90) as total');
  expect((await askIn(session, 'select total // 60 from own')).rows).toEqual([[1n]]);

  expect(await answerTo('select total, typeof(total) from appended order by 1')).toBe('90,DECIMAL(38,0) 150,DECIMAL(38,0)');
  expect(await recorded()).toEqual({});
});

test('a table that follows its program takes the exact type, and shuts 0.4 out', async () => {
  await load({ table: 'replaced' }, await sums(210));
  expect(await answerTo('select total // 60, typeof(total) from replaced')).toBe('3,HUGEINT');
  expect(await answerTo('select typeof(total) from replaced at (version => 1)')).toBe('DECIMAL(38,0)');
  expect(await recorded()).toEqual({ tables: 3 });
  const refusal = { cause: { message: expect.stringContaining('a newer format') } };
  await expect(odps.db.execute(sql`select odps.refuse_formats_above(2)`)).rejects.toMatchObject(refusal);
});

test('an interval column of 0.4 refuses what it would cut, and says how to convert it', async () => {
  const insert = "insert into earlier (gap) values ('-1 microsecond')";
  const hint = expect.stringContaining('alter table … alter "gap" type interval');
  await expect(odps.ask(insert)).rejects.toMatchObject({ details: { hint } });
  await odps.ask('alter table earlier alter "gap" type interval');
  await odps.ask(insert);
  expect(await answerTo('select gap::varchar from earlier order by gap')).toBe('-00:00:00.000001 1 day 2 days');
});

test('a variant of 0.4 has the same values before and after its conversion', async () => {
  const shown = 'select v::varchar, variant_typeof(v) from variants order by 1';
  expect(await answerTo(shown)).toBe("bytes,BLOB {'a': 1},OBJECT(a)");
  await odps.ask('alter table variants alter v type variant');
  expect((await odps.store.read(['variants']))[0]!.columns).toMatchObject([{ isPortable: true }]);
  expect(await answerTo(shown)).toBe("bytes,BLOB {'a': 1},OBJECT(a)");
});
