import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { newId } from '../../../services/base/ids.ts';
import { resultOf, type TestCluster } from '../../helpers/cluster.ts';
import { pipelines } from '../../helpers/pipelines.ts';
import { query, shortJobs } from '../../helpers/short-jobs.ts';
import { lacksOpenpyxl, workbook, writeWorkbook, zip } from '../../helpers/workbooks.ts';

export const workbooksSuite = (cluster: () => TestCluster) =>
  describe.skipIf(lacksOpenpyxl())('workbooks', () => {
    const { run, start, fail, notes, put } = shortJobs(cluster);
    const save = (name: string, n: number) => {
      const sheets = { 2025: [['old'], [0]], 2026: [['Sales'], [], ['code', 'n'], ['007', n]] };
      return cluster().pangu.writeFile(`/books/${name}.xlsx`, writeWorkbook({ sheets }), { parents: true });
    };
    const tasksFor = (options: object) => {
      const input = { path: '/books/*.xlsx', options };
      return {
        sum: query('select code, sum(n)::int as n from input group by code', { input, result: true }),
        count: { run: { python: 'f.py#count' }, input, result: true },
      };
    };
    const more = { name: 'books', files: { 'f.py': 'def count(table): return [{"rows": len(table)}]' } };

    it('reach queries and functions, which run again for another sheet or an edit', async () => {
      await Promise.all([save('north', 1), save('south', 2)]);
      expect((await fail(tasksFor({}), more)).message).toMatch(/sheets "2025", "2026".*sheet/s);
      expect((await run(tasksFor({ sheet: '2026' }), more)).values).toEqual({ sum: [{ code: '007', n: 3 }], count: [{ rows: 2 }] });
      await save('south', 5);
      expect((await run(tasksFor({ sheet: '2026' }), more)).values!.sum).toEqual([{ code: '007', n: 6 }]);
      expect((await fail(tasksFor({ sheet: '2025' }), more)).message).toContain('code');
    });

    // After an upgrade from 0.4, a task gets the reader's fingerprint in the same way.
    it('keep the keys of a function whose rows now come from a workbook', async () => {
      await put('/keys.csv', 'id,text\n1,tea\n2,cups\n');
      await cluster().pangu.writeFile(
        '/keys.xlsx',
        workbook([
          ['id', 'text'],
          [1, 'tea'],
          [2, 'pots'],
        ]),
      );
      const files = { 'f.mjs': 'export const f = (rows) => rows;' };
      const taskFor = (input: string) => ({
        f: { run: { typescript: 'f.mjs#f' }, input, batches: 10, cache: { by: ['id'] }, output: { table: 'book_keys' } },
      });
      await run(taskFor('/keys.csv'), { name: 'book-keys', files });
      expect(await notes(taskFor('/keys.xlsx'), { name: 'book-keys', files })).toContain('1 of 2 keys skipped');
    });

    it('run again for another range, table or header, or to keep their totals', async () => {
      const rows = [['city', 'n'], ['name', 'kg'], ['Ulm', 10], ['Bern', 20], ['Total', 30], [], ['city', 'n'], ['Rome', 5]];
      await cluster().pangu.writeFile('/books.xlsx', workbook(rows, { tables: [{ displayName: 'South', ref: 'A7:B8' }] }));
      const taskFor = (options: object) => ({
        all: query('select count(*)::int as n from input', { input: { path: '/books.xlsx', options }, result: true }),
      });
      const count = async (options: object) => {
        const { values, tasks } = await run(taskFor(options), { name: 'areas' });
        return [values!.all![0]!.n, tasks.all!.skipped ?? 0];
      };
      expect(await count({ range: 'A1:B4' })).toEqual([3, 0]);
      expect(await count({ range: 'A1:B4', headerRows: 2 })).toEqual([2, 0]);
      expect(await count({ table: 'South' })).toEqual([1, 0]);
      expect(await count({ range: 'A1:B5', headerRows: 2 })).toEqual([2, 0]);
      expect(await count({ range: 'A1:B5', headerRows: 2 })).toEqual([2, 1]);
      expect(await count({ range: 'A1:B5', headerRows: 2, keepTotals: true })).toEqual([3, 0]);
      const named = query("from read_xlsx('/books.xlsx', table = 'South')", { result: true });
      expect((await run({ named })).values).toEqual({ named: [{ city: 'Rome', n: 5 }] });
    });

    it('are skipped one by one, and by their content have a fingerprint that other files lack', async () => {
      const saveAs = (name: string, n: number) => cluster().pangu.writeFile(`/each/${name}`, workbook([['n'], [n]]), { parents: true });
      const all = query('from input', { input: '/each', cache: true, output: '/each-out' });
      const runAll = () => start({ all }, { name: 'each-book' });
      await Promise.all([put('/each/a.csv', 'n\n1\n'), put('/each/b', 'n\n2\n')]);
      const first = await runAll();
      await resultOf(first);
      await saveAs('b', 3);
      const second = await runAll();
      await resultOf(second);
      expect(JSON.stringify(await second.query('why'))).toContain("Feitian's reader of workbooks and zip files changed");
      await put('/each/a.csv', 'n\n4\n');
      expect((await resultOf(await runAll())).tasks.all).toMatchObject({ instances: 2, skipped: 1 });
    });

    it('reach batches, calls by key, values of forEach and the stages of a query', async () => {
      for (const name of ['a', 'b'])
        await cluster().pangu.writeFile(
          `/mixed/${name}.xlsx`,
          workbook([['note'], ['id', 'price'], [`${name}1`, 1.25], [`${name}2`, '2,5']]),
          { parents: true },
        );
      const input = { path: '/mixed', options: { range: 'A2:B4' } };
      const same = { run: { python: 'f.py#same' }, input };
      const source = { filePattern: 'pangu://local/mixed', format: 'csv', table: input.options, splitBytes: 1_024 };
      const totalOf = (table: string) => query(`select sum(price) as n from ${table}`, { result: true });
      const tasks = {
        batched: { ...same, batches: true },
        keyed: { ...same, batches: true, cache: { by: ['id'] } },
        each: query('select sum(price) as price from input', { input, forEach: { n: [1] } }),
        a: totalOf('batched'),
        b: totalOf('keyed'),
        c: totalOf('each'),
        staged: totalOf('input'),
      };
      const pipes = [{ source, destination: { accessPoint: 'staged:input' } }];
      const { values } = await run(tasks, { name: 'mixed-books', pipes, files: { 'f.py': 'def same(table): return table' } });
      expect(values).toEqual({ a: [{ n: 7.5 }], b: [{ n: 7.5 }], c: [{ n: 7.5 }], staged: [{ n: 7.5 }] });
    });

    it('of the project are read by name, with options and by pattern, and again after an edit', async () => {
      const directory = await mkdtemp(join(tmpdir(), 'feitian-books-'));
      onTestFinished(() => rm(directory, { recursive: true }));
      const saveRates = (rate: number) => {
        const rows = [
          ['city', 'rate'],
          ['Ulm', rate],
          ['Bern', 2],
          ['Total', rate + 2],
        ];
        return writeFile(join(directory, 'rates.xlsx'), workbook(rows, { tables: [{ displayName: 'First', ref: 'A1:B2' }] }));
      };
      const queries = {
        named: "select sum(rate)::int as n from range(1), 'rates.xlsx'",
        table: "select rate::int as n from read_xlsx('./rates.xlsx', table = 'First')",
        pivoted: "select Ulm::int as n from (pivot 'rates.xlsx' on city using sum(rate))",
        pattern: "select sum(n)::int as n from 'more/*.zip'",
      };
      const tasks = Object.fromEntries(Object.entries(queries).map(([name, sql]) => [name, query(sql, { result: true })]));
      const checks = { sql: "select n from checked where n not in (select rate from 'rates.xlsx')" };
      tasks.checked = query('select 2 as n', { checks });
      await mkdir(join(directory, 'more'));
      for (const n of [4, 5]) await writeFile(join(directory, `more/${n}.zip`), zip({ 'a.csv': `n\n${n}\n` }));
      await writeFile(join(directory, 'job.json'), JSON.stringify({ name: 'sent-books', project: '.', tasks }));

      // With the rate 1, the column would count 1, 2, 3 like an id, and such a total is refused.
      for (const rate of [3, 7]) {
        await saveRates(rate);
        const id = newId('sent');
        await pipelines(cluster).succeed('job', 'submit', join(directory, 'job.json'), '--id', id, '--wait');
        const handle = cluster().temporal.workflow.getHandle(id);
        const values = { named: [{ n: rate + 2 }], table: [{ n: rate }], pivoted: [{ n: rate }], pattern: [{ n: 9 }] };
        expect((await resultOf(handle)).values).toEqual(values);
      }
      expect((await fail({ all: query("from 'rates.xlsx'", { result: true }) })).message).toContain(
        'no file rates.xlsx was sent with the job',
      );
    });

    it('share their rules for totals with the CSV files of the project', async () => {
      const files = { 'tot.csv': 'city,n\nUlm,10\nBern,20\nTotal,30\n' };
      const tasksFor = (table: string) => ({ sum: query(`select sum(n)::int as n from ${table}`, { result: true }) });
      expect((await fail(tasksFor("'tot.csv'"), { files })).message).toContain("write read_csv('tot.csv', keep_totals = false)");
      expect((await run(tasksFor("read_csv('tot.csv', keep_totals = false)"), { files })).values).toEqual({ sum: [{ n: 30 }] });
    });

    it('on the web get the command that copies them', async () => {
      const { message } = await fail({ all: query('from input', { input: 'https://example.org/sales.xlsx', result: true }) });
      expect(message).toMatch(/curl .*feitian fs put/s);
    });
  });
