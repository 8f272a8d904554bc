import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { localFileTokens } from '../../../infra/cli/odps/file-names.ts';
import { LocalFiles } from '../../../infra/cli/odps/local-files.ts';
import type { Odps } from '../../../infra/cli/odps/print-answer.ts';

test.each([
  ["select 'x.csv' from 'a.csv' a, 'b.csv' where c in ('d.csv')", ['a.csv', 'b.csv']],
  ['from "a b.csv" join \'c.csv\' using (x)', ['a b.csv', 'c.csv']],
  ["select extract(year from 'a.csv'), trim(both from 'b.csv')", []],
  ["select * from (select * from 'a.csv') t, (from 'b.csv')", ['a.csv', 'b.csv']],
  ["from read_csv('a.csv', delim = ';'), read_json('pangu://local/b')", ['a.csv']],
  ["from 'a.csv' where name is distinct from 'b.csv'", ['a.csv']],
  ["describe 'a.csv'", ['a.csv']],
  ["from 'pangu://local/a.csv' union all from 'oss://b/c.csv'", []],
  ["with t as (from 'a.csv') select 'b.csv', x from t group by 'c.csv'", ['a.csv']],
])('files are names where tables stand: %s', (sql, names) => {
  expect(localFileTokens(sql).map(({ value }) => value)).toEqual(names);
});

let directory: string;
beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'feitian-test-lend-'));
  for (const name of ['a.csv', 'b.csv', '_c.csv']) await writeFile(join(directory, name), `x\n${name}\n`);
});
afterAll(() => rm(directory, { recursive: true }));

/** Takes files as the cluster does. */
function lender() {
  const lent: Record<string, string>[] = [];
  let open = 0;
  const odps = {
    lend() {
      const files: Record<string, string> = {};
      lent.push(files);
      open++;
      return {
        reply: new Promise(() => {}),
        send: async ({ name }: { name: string }, bytes = Buffer.alloc(0)) => void (files[name] = (files[name] ?? '') + String(bytes)),
        end() {},
        cancel: () => void open--,
        async *[Symbol.asyncIterator]() {
          yield { body: { directory: `pangu://local/.odps/lent/${lent.length}` } };
        },
      };
    },
  } as unknown as Odps;
  return { odps, lent, open: () => open };
}

test('files are sent once, said, and lent until the end', async () => {
  const { odps, lent, open } = lender();
  const told: string[] = [];
  const files = new LocalFiles(odps, (text) => told.push(text));
  const sql = `select * from '${directory}/a.csv'`;
  expect(await files.lend(sql)).toEqual([{ start: 14, end: sql.length, text: "'pangu://local/.odps/lent/1/a.csv'" }]);
  await files.lend(sql);
  expect((await files.lend(`from '${directory}/*.csv'`)).map(({ text }) => text)).toEqual(["'pangu://local/.odps/lent/2/*'"]);
  expect(lent).toEqual([{ 'a.csv': 'x\na.csv\n' }, { 'a.csv': 'x\na.csv\n', 'b.csv': 'x\nb.csv\n', 'x_c.csv': 'x\n_c.csv\n' }]);
  expect(told).toEqual([`sent ${directory}/a.csv (8 B) for this query`, 'sent 3 files (25 B) for this query']);
  expect(files.withLocalPaths('what stands above the table in /.odps/lent/1/a.csv is left out')).toContain(`in ${directory}/a.csv is`);
  expect(open()).toBe(2);
  files.end();
  expect(open()).toBe(0);
});

test('a name of no file is told here, and one of a table goes to the cluster', async () => {
  const files = new LocalFiles(lender().odps, () => {});
  await expect(files.lend("from 'nothing.csv'")).rejects.toThrow('there is no file nothing.csv here');
  expect(await files.lend('from "nothing"')).toEqual([]);
});

test('the files of a local Delta table are refused', async () => {
  await mkdir(join(directory, 'lake/_delta_log'), { recursive: true });
  for (const name of ['part-0.parquet', '_delta_log/0.json']) await writeFile(join(directory, 'lake', name), '');
  const files = new LocalFiles({} as Odps, () => {});
  await expect(files.lend(`from '${directory}/lake/*.parquet'`)).rejects.toThrow(`the Delta table ${directory}/lake/`);
});
