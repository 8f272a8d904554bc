/** A seeded table of all types goes through jobs and to each client. A plain DuckDB says what it must hold. */
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import pg from 'pg';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { createWorkflowPort } from '../../../infra/temporal/workflow-port.ts';
import { openDatabase } from '../../../services/base/database.ts';
import { connectObjects } from '../../../services/datasets/client.ts';
import { createSqlEngine } from '../../../services/odps/engine/engine.ts';
import { createTableStore } from '../../../services/odps/store/table-store.ts';
import { ossFilesService } from '../../../services/oss/files-contract.ts';
import { joinAsAdmin, openCluster, progressOf, type TestCluster } from '../../helpers/cluster.ts';
import { jobCommand } from '../../helpers/job-command.ts';
import { lacksJupyter, openNotebook } from '../../helpers/notebook.ts';
import { fromJson, fromPostgres, fromText, printedRows } from '../../helpers/printed-values.ts';
import { RUN_SEED } from '../../helpers/seeds.ts';
import { query, shortJobs } from '../../helpers/short-jobs.ts';
import {
  castFile,
  cellsQuery,
  columnsWithout,
  openPeer,
  orderQuery,
  type Peer,
  selectionOf,
  type TypedColumn,
  typedTable,
} from '../../helpers/typed-tables.ts';
import { feitian } from '../../infra/feitian.ts';
import { askIn } from '../../services/odps/engine/engine-under-test.ts';

let test: TestCluster;
let peer: Peer;
const { start, run, fail, sql } = shortJobs(() => test);
const { columns, rows } = typedTable(RUN_SEED);
/** The peer's table `v3` has the rows of the table's third version. */
const versions = ['v1', 'v2', 'v3'];

const cells = async (text: string): Promise<string[]> => (await sql(text)).map(String);
const expected = (shown: readonly TypedColumn[]): Promise<string[]> => peer.cells(cellsQuery('v3', shown));

beforeAll(async () => {
  test = await openCluster({ nodes: 1 });
  peer = await openPeer();
  const first = rows(1, 2, 3, 4);
  const appended = rows(5, 6);
  const merged = rows(2, 5, 7);
  await peer.connection.run(`create table v1 as ${first};
    create table v2 as from v1; insert into v2 ${appended};
    create table v3 as ${merged}; insert into v3 from v2 anti join v3 using (id)`);
  await run({
    made: query(first, { output: { table: 'typed' } }),
    seen: query(cellsQuery('made', columns), { output: { table: 'seen_in_task' } }),
  });
  await run({ more: query(appended, { output: { table: 'typed', append: true } }) });
  await run({ changed: query(merged, { output: { table: 'typed', key: ['id'] } }) });
}, 180_000);

afterAll(async () => {
  peer?.close();
  await test?.stop();
});

describe('a table of all types', () => {
  it('is the same for the next task', async () => {
    expect(await cells('from seen_in_task order by cell')).toEqual(await peer.cells(cellsQuery('v1', columns)));
  });

  it.each(versions)('is the same after a replace, an append and a merge: %s', async (version) => {
    const past = `typed at (version => ${version.slice(1)})`;
    expect(await cells(cellsQuery(past, columns))).toEqual(await peer.cells(cellsQuery(version, columns)));
  });

  it('is the same for a task that reads it when it is published, and sorts alike', async () => {
    await run({
      seen: query(cellsQuery('typed', columns), { output: { table: 'seen_published' } }),
      sorted: query(orderQuery('typed', columns), { output: { table: 'sorted' } }),
    });
    expect(await cells('from seen_published order by cell')).toEqual(await expected(columns));
    expect(await cells('from sorted order by cell')).toEqual(await peer.cells(orderQuery('v3', columns)));
  });
});

/** A session whose statements all count as large, so that they run as jobs. */
async function openLargeSession() {
  const { info } = test.cluster;
  const member = await joinAsAdmin(info, 'test');
  const workflows = await createWorkflowPort(info.temporal);
  const database = openDatabase(info.postgres.url);
  const engine = await createSqlEngine({
    cluster: info.name,
    storage: { pangu: test.pangu, objects: async () => connectObjects(member.kuafu, info.name) },
    files: { pangu: test.pangu, objects: member.kuafu.service(ossFilesService, `nuwa://${info.name}/oss/`) },
    store: createTableStore(database.db, test.pangu),
    scratchDirectory: join(test.dir, 'engine'),
    memoryMiB: 256,
    spillMiB: 128,
    threads: 1,
    inputBytesMax: 0,
    limitOf: async () => undefined,
    workflows: async () => workflows,
  });
  onTestFinished(async () => {
    await engine.close();
    await Promise.all([database.close(), workflows.close(), member.leave()]);
  });
  return engine.open({ name: 'ann', capabilities: [], may: () => true });
}

it('an update whose files are rewritten in tasks keeps each value', async () => {
  await sql(`create table updated as ${rows(1, 2, 3)}`);
  await sql(`insert into updated ${rows(4, 5, 6, 7)}`);
  const assigned = columns.map(({ name }) => `${name} = typed.${name}`);
  await askIn(await openLargeSession(), `update updated set ${assigned} from typed where updated.id = typed.id`);
  expect(await cells(cellsQuery('updated', columns))).toEqual(await expected(columns));
});

describe('`feitian sql` prints what is stored', () => {
  // The text of a variant does not tell its type.
  const shown = columnsWithout(columns, /VARIANT/);
  const printed = async (text: string, ...options: string[]): Promise<string> => {
    const { code, stdout, stderr } = await feitian(['sql', ...options, '-e', text], { FEITIAN_DIR: test.dir });
    expect(code, stderr).toBe(0);
    return stdout;
  };

  it('as JSON', async () => {
    const objects: object[] = JSON.parse(await printed(selectionOf('typed', shown), '--json'));
    const found = printedRows(objects.map(Object.values), shown, fromJson);
    expect(await peer.cells(cellsQuery(found, shown))).toEqual(await expected(shown));
  });

  it('as CSV', async () => {
    const path = join(test.dir, 'printed.csv');
    await writeFile(path, await printed(selectionOf('typed', shown), '--csv'));
    const options = `header = true, delim = ',', quote = '"', escape = '"', all_varchar = true, allow_quoted_nulls = false`;
    const parsed = await peer.connection.runAndReadAll(`from read_csv('${path}', ${options})`);
    expect(await peer.cells(cellsQuery(printedRows(parsed.getRows(), shown, fromText), shown))).toEqual(await expected(shown));
  });

  it('as a table', async () => {
    // Padding hides the spaces at the ends of a text.
    const padded = columnsWithout(shown, /^VARCHAR$/);
    const lines = (await printed(`select id, ${padded.map(({ name }) => `'¦', ${name}`)} from typed`)).split('\n');
    const texts = lines.filter((line) => /^ *\d/.test(line)).map((line) => line.split('¦').map((cell) => cell.trim()));
    const found = texts.map((row) => row.map((text) => (text === 'null' ? null : text)));
    expect(await peer.cells(cellsQuery(printedRows(found, padded, fromText), padded))).toEqual(await expected(padded));
  });
});

async function connect(): Promise<pg.Client> {
  const { address, user, passwordFile } = test.cluster.info.sql!;
  const password = (await readFile(passwordFile!, 'utf8')).trim();
  const client = new pg.Client(`postgres://${user}:${encodeURIComponent(password)}@${address}/feitian`);
  await client.connect();
  onTestFinished(() => client.end());
  return client;
}

it('the SQL port sends what is stored', async () => {
  // A timestamp of Postgres has no nanoseconds.
  const shown = columnsWithout(columns, /VARIANT|^TIMESTAMP_NS/);
  const types = { getTypeParser: () => String };
  const answer = await (await connect()).query({ text: selectionOf('typed', shown), rowMode: 'array', types });
  expect(await peer.cells(cellsQuery(printedRows(answer.rows, shown, fromPostgres), shown))).toEqual(await expected(shown));
});

it.skipIf(lacksJupyter())('Python gets what is stored', async () => {
  const directory = join(test.dir, 'notebook');
  await mkdir(directory);
  const notebook = await openNotebook(directory, { FEITIAN_DIR: test.dir });
  onTestFinished(async () => void (await notebook.close()));
  // Arrow can't write its own intervals to Parquet, and DuckDB casts no decimal to a union's integer.
  const shown = columnsWithout(columns, /VARIANT|^INTERVAL$|UNION.*HUGEINT/);
  await sql("create table gaps as select timestamp '2026-01-01' - timestamp '2026-01-02 00:00:00.000001' as gap, {a: 1}::variant as v");
  const output = await notebook.printed(`import feitian, pyarrow.parquet
cluster = feitian.connect()
pyarrow.parquet.write_table(cluster.sql('${selectionOf('typed', shown)}'), 'found.parquet')
gap, variant = cluster.sql('from gaps').to_pylist()[0].values()
print(gap.total_seconds(), variant)`);
  expect(output).toBe('-86400.000001 {"a":1}\n');
  expect(await peer.cells(cellsQuery(castFile(join(directory, 'found.parquet'), shown), shown))).toEqual(await expected(shown));
});

it.skipIf(lacksJupyter())('a Python function gets the same from a task and from its published table', async () => {
  const shown = columnsWithout(columns, /VARIANT|UNION|GEOMETRY/);
  const directory = join(test.dir, 'project');
  const same = (input: unknown, table: string) => ({ run: { python: 'steps.py#same' }, input, output: { table } });
  await sql(`create table for_python as ${selectionOf('typed', shown)}`);
  const tasks = { made: query('from for_python'), first: same('made', 'of_task'), second: same({ table: 'for_python' }, 'of_table') };
  await mkdir(directory);
  await writeFile(join(directory, 'steps.py'), 'def same(table):\n    return table\n');
  await writeFile(join(directory, 'job.json'), JSON.stringify({ name: 'same', tasks }));
  const { code, stdout, stderr } = await feitian(['job', 'submit', join(directory, 'job.json'), '--wait'], { FEITIAN_DIR: test.dir });
  expect(code, stdout + stderr).toBe(0);
  expect(await cells(cellsQuery('of_table', shown))).toEqual(await cells(cellsQuery('of_task', shown)));
  // A column that has a value beyond Arrow's range comes back in a wider type.
  const kept = columnsWithout(shown, /TIMESTAMP_M?S|INTERVAL/);
  expect(await cells(cellsQuery('of_table', kept))).toEqual(await expected(kept));
});

describe('`information_schema`', () => {
  const audit = "from information_schema.columns where table_schema = current_schema() and column_name = 'email'";

  it('has the rows of the SQL port in `feitian sql` and in a job', async () => {
    const text =
      "select concat_ws(' ', *columns(* exclude table_catalog)) as line from information_schema.columns where table_name = 'typed'";
    const atPort = (await (await connect()).query(`${text} order by line`)).rows.map(({ line }) => line);
    expect(atPort).toHaveLength(columns.length + 1);
    expect(await cells(`${text} order by line`)).toEqual(atPort);
    await run({ listed: query(text, { output: { table: 'listed' } }) });
    expect(await cells('from listed order by line')).toEqual(atPort);
  });

  it('is read anew by each run, also through a view', async () => {
    await sql(`create view mails as select table_name ${audit}`);
    const tasks = {
      direct: query(`select count(*) as n ${audit}`, { output: { table: 'direct' } }),
      viewed: query('select count(*) as n from mails', { output: { table: 'viewed' } }),
    };
    const checked = { one: query('select 1 as n', { output: { table: 'checked' }, checks: { sql: audit } }) };
    await run(tasks, { name: 'audit' });
    await run(checked, { name: 'checked' });
    expect(await cells('from direct, viewed')).toEqual(['0,0']);
    await sql('create table people (email text)');
    await run(tasks, { name: 'audit' });
    expect(await cells('from direct, viewed')).toEqual(['1,1']);
    expect((await fail(checked, { name: 'checked' })).message).toContain('check');
  });

  it("still describes a task's input", async () => {
    const described = "select column_name, data_type from information_schema.columns where table_name = 'input'";
    const { values } = await run({ source: query('select 1 as n'), reader: query(described, { input: 'source', result: true }) });
    expect(values).toEqual({ reader: [{ column_name: 'n', data_type: 'INTEGER' }] });
  });
});

describe('an enum', () => {
  const rowOf = (id: number, label: string, labels: string) =>
    `select ${id} as id, '${label}'::enum(${labels}) as e, [{'inner': e}] as nested`;
  const described = (table: string) =>
    cells(`select id, e, typeof(e), nested[1].inner, typeof(nested[1].inner) = typeof(e) from ${table} order by e`);

  it.each([
    ['merged', () => ({ key: ['id'] })],
    ['appended', () => ({ append: true })],
    ['parted', (id: number) => ({ partition: { part: `p${id}` } })],
  ])('of the %s table of a job takes new labels, and keeps them in an undo', async (table, modeOf) => {
    const load = (id: number, label: string, labels: string) => ({
      t: query(rowOf(id, label, labels), { output: { table, ...modeOf(id) } }),
    });
    await run(load(1, 'old', "'old', 'z'"), { name: table });
    const second = await start(load(2, 'new', "'z', 'new'"), { name: table });
    await second.result();
    expect((await progressOf(second)).notes!.join()).toContain("changes e from ENUM('old', 'z') to ENUM('z', 'new', 'old')");
    const type = "ENUM('z', 'new', 'old')";
    expect(await described(table)).toEqual([`2,new,${type},new,true`, `1,old,${type},old,true`]);
    const first = ["1,old,ENUM('old', 'z'),old,true"];
    expect(await described(`${table} at (version => 1)`)).toEqual(first);
    await jobCommand(() => test).answer('undo', second.workflowId);
    expect(await described(table)).toEqual([`1,old,${table === 'parted' ? type : "ENUM('old', 'z', 'new')"},old,true`]);
  });

  it('does not keep a partition from being undone after another has brought a label', async () => {
    const runs = [];
    for (const [id, labels] of ["'a'", "'a', 'b'", "'a', 'b', 'c'"].entries()) {
      runs.push(
        await start({ t: query(rowOf(id, 'a', labels), { output: { table: 'days', partition: { part: `p${id}` } } }) }, { name: 'days' }),
      );
      await runs[id]!.result();
    }
    await jobCommand(() => test).answer('undo', runs[1]!.workflowId);
    expect(await cells('select id, e from days order by id')).toEqual(['0,a', '2,a']);
  });

  it('takes a new order although no row changes, and becomes text for text', async () => {
    const merge = (text: string) => run({ t: query(text, { output: { table: 'ordered', key: ['id'] } }) }, { name: 'ordered' });
    const both = (labels: string) => `select * from (values (1, 'a'::enum(${labels})), (2, 'b'::enum(${labels}))) t(id, e)`;
    await merge(both("'a', 'b'"));
    await merge(both("'b', 'a'"));
    expect(await cells('select max(e) from ordered')).toEqual(['a']);
    await merge("select 3 as id, 'other' as e");
    expect(await cells("select e, typeof(e) from ordered where e >= 'b' order by e")).toEqual(['b,VARCHAR', 'other,VARCHAR']);
  });

  it('that was declared in SQL refuses another label', async () => {
    await sql("create table declared (e enum('a'))");
    const { message } = await fail({ t: query("select 'b'::enum('a', 'b') as e", { output: { table: 'declared', append: true } }) });
    expect(message).toContain('b does not fit');
  });
});
