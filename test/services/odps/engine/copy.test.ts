import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { openPeer } from '../../../helpers/typed-tables.ts';
import { askIn, type EngineUnderTest, ROOT, startEngine } from './engine-under-test.ts';

const WRITER = {
  name: 'user/root',
  capabilities: [...ROOT.capabilities, { resource: 'pangu://test/out', operations: ['write' as const] }],
};
let odps: EngineUnderTest;
beforeAll(async () => {
  odps = await startEngine();
});
afterAll(() => odps?.stop());

async function run(sql: string): Promise<unknown[][]> {
  const session = await odps.engine.open(WRITER);
  try {
    return (await askIn(session, sql)).rows;
  } finally {
    await session.close();
  }
}
const read = async (path: string): Promise<string> => String(await odps.pangu.readFile(path));

test('a result becomes a file, in the format of its name', async () => {
  await run("create table people as select * from (values (1, 'Ann; A.'), (2, null)) as given(id, name)");
  await run("copy (from people order by id) to 'pangu://test/out/deep/a.csv' (header, delimiter ';', nullstr '-')");
  expect(await read('/out/deep/a.csv')).toBe('id;name\n1;"Ann; A."\n2;-\n');
  await run("copy people (id) to 'pangu://test/out/a.json'");
  expect(await read('/out/a.json')).toBe('{"id":1}\n{"id":2}\n');
  await run("copy people to 'pangu://test/out/a.csv.gz' with (header false)");
  expect(String(gunzipSync(await odps.pangu.readFile('/out/a.csv.gz')))).toBe('1,Ann; A.\n2,\n');
  await run("copy (select 5 as x, sum(9007199254740993) as y) to 'pangu://test/out/a.parquet'");
  expect(await run("select x, y::varchar from 'pangu://test/out/a.parquet'")).toEqual([[5, '9007199254740993']]);
});

test('a file that is there is replaced only if that is said', async () => {
  await run("copy (select 1 as x) to 'pangu://test/out/kept.csv'");
  await expect(run("copy (select 2 as x) to 'pangu://test/out/kept.csv'")).rejects.toMatchObject({
    details: { hint: expect.stringContaining('overwrite') },
  });
  await expect(run("copy (select error('x')) to 'pangu://test/out/kept.csv' (overwrite)")).rejects.toThrow();
  expect(await read('/out/kept.csv')).toBe('x\n1\n');
  await run("copy (select 2 as x) to 'pangu://test/out/kept.csv' (overwrite_or_ignore true)");
  expect(await read('/out/kept.csv')).toBe('x\n2\n');
  const both = await Promise.allSettled([3, 4].map((x) => run(`copy (select ${x} as x) to 'pangu://test/out/raced.csv'`)));
  expect(both.map(({ status }) => status).sort()).toEqual(['fulfilled', 'rejected']);
  expect(await read('/out/raced.csv')).toBe(`x\n${both[0]!.status === 'fulfilled' ? 3 : 4}\n`);
});

test('a file is added to a table by the names of its columns', async () => {
  await run('create table loaded (id int, name text)');
  await odps.pangu.writeFile('/in/named.csv', 'name,id\nBo,1\n', { parents: true });
  await odps.pangu.writeFile('/in/other.csv', 'who,nr\nCy,2\n', { parents: true });
  await run("copy loaded from 'pangu://test/in/named.csv'");
  await expect(run("copy loaded from 'pangu://test/in/other.csv'")).rejects.toThrow('has none of the columns of loaded, but who, nr');
  await run("copy loaded (name, id) from 'pangu://test/in/other.csv'");
  expect(await run('from loaded order by id')).toEqual([
    [1, 'Bo'],
    [2, 'Cy'],
  ]);
});

test.each([
  ["copy (select 1) to 'pangu://test/elsewhere/x.csv'", 'user/root may not write pangu://test/elsewhere/x.csv'],
  ["copy (select 1) to '/tmp/x.csv'", "/tmp/x.csv can't be written"],
  ["copy (select 1) to 'pangu://test/out/'", "can't be written"],
  ["copy (select 1) to 'oss://photos/x.csv'", 'user/root may not write oss://photos/x.csv'],
  ["copy (select 1) to 'pangu://test/out/../x.csv'", 'x.csv'],
  ["copy (select 1) to 'pangu://test/out/x.csv.bz2'", 'but not as .bz2'],
  ["copy (select 1) to 'pangu://test/out/x.json' (delimiter ',')", 'json has no option delimiter'],
  ["copy (select 1) to 'pangu://test/out/x.csv' (per_thread_output true)", 'there is no option per_thread_output'],
  ["copy (select 1) to 'pangu://test/out/x.csv' (delimiter ''', format parquet')", 'delimiter'],
  ["copy (select 1) x to 'pangu://test/out/x.csv'", 'to is expected'],
])('%s is refused', async (sql, message) => {
  await expect(run(sql)).rejects.toThrow(message);
  expect(await odps.pangu.glob('/out/x.*')).toEqual([]);
});

test('a hash of 39 digits is refused in Parquet, with the cast to use', async () => {
  const copy = (cast: string) => run(`copy (select [md5_number(i::varchar)${cast}] from range(9) t(i)) to 'pangu://test/out/hash.parquet'`);
  await expect(copy('')).rejects.toThrow(/the integer \d{39} can't be stored in Parquet.*::varchar/);
  await copy('::varchar');
});

const UNION = 'union(n integer, words varchar[])';
const UNIONS = `select id, u, [u] as us from (values (1, 7::${UNION}), (2, ['a']::${UNION})) t(id, u)`;

test('a union is written to Parquet as a struct, which a cast restores', async () => {
  await run(`copy (${UNIONS}) to 'pangu://test/out/union.parquet'`);
  const rows = await run(`select u.tag, u.n, to_json(us[1]::${UNION}) from 'pangu://test/out/union.parquet' order by id`);
  expect(rows.map(String)).toEqual(['0,7,{"n":7}', '1,,{"words":["a"]}']);
});

test("a union that DuckDB's own writer has stored does not keep the other columns from being read", async () => {
  const directory = await mkdtemp(join(tmpdir(), 'feitian-test-copy-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  const peer = await openPeer();
  onTestFinished(() => peer.close());
  await peer.connection.run(`copy (${UNIONS}) to '${directory}/theirs.parquet'`);
  await odps.pangu.writeFile('/theirs.parquet', await readFile(join(directory, 'theirs.parquet')));
  const rows = await run("select id, us[1].n from 'pangu://test/theirs.parquet' order by id");
  expect(rows.map(String)).toEqual(['1,7', '2,']);
});
