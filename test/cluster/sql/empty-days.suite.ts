import { describe, expect, it } from 'vitest';
import type { TestCluster } from '../../helpers/cluster.ts';
import { query, sh, shortJobs } from '../../helpers/short-jobs.ts';
import { feitian } from '../../infra/feitian.ts';

export function emptyDaysSuite(cluster: () => TestCluster): void {
  const { sql, run, put } = shortJobs(cluster);
  const columnsOf = async (table: string) => (await sql(`describe ${table}`)).map(([name, type]) => `${name} ${type}`).join(', ');
  const FULL = 'city,amount\nUlm,9\nBern,100\n';
  async function loadOf(table: string, day: number, text: string, select = '*') {
    await put(`/days/${table}/${day}`, text);
    return query(`select ${select} from '/days/${table}/${day}'`, { output: { table, partition: { day: `2026-01-0${day}` } } });
  }
  const load = async (...args: Parameters<typeof loadOf>) => run({ load: await loadOf(...args) });

  describe('a day without rows', () => {
    it.each([
      ['header', 'city,amount\n'],
      ['other_header', 'amount;note\n'],
      ['no_bytes', ''],
      ['empty_list', '[]'],
      ['no_amounts', 'city,amount\nUlm,\n'],
    ])('decides no column of a new table, and stays fresh: %s', async (table, text) => {
      await load(table, 1, text);
      await load(table, 2, text);
      if (table !== 'no_amounts') expect(await sql(`select sum(amount) from ${table} where day = '2026-01-01'`)).toEqual([[null]]);
      await load(table, 3, FULL);
      await load(table, 4, text);
      expect(await columnsOf(table)).toBe('city VARCHAR, amount BIGINT, day DATE');
      expect(String(await sql(`select max(amount) from ${table}`))).toBe('100');
      const { records } = JSON.parse((await feitian(['lineage', table, '--json', '--dir', cluster().dir])).stdout);
      expect(records).toMatchObject(Array(4).fill({ freshness: 'fresh' }));
    });

    it.each([
      ['dates_at_once', []],
      ['dates_later', ['id,paid\n']],
    ])('does not hide that later rows have dates as text, which nobody may order: %s', async (table, earlier) => {
      for (const [i, text] of [...earlier, 'id,paid\n1,12/31/2025\n2,01/02/2026\n'].entries()) await load(table, i + 1, text);
      const latest = `select max(paid) from ${table}`;
      await expect(sql(latest)).rejects.toThrow('it is text here');
      await expect(run({ t: query(latest, { result: true }) })).rejects.toThrow('it is text here');
      const { values } = await run({ t: query(`select max(strptime(paid, '%m/%d/%Y'))::date as day from ${table}`, { result: true }) });
      expect(values!.t).toEqual([{ day: '2026-01-02' }]);
      await expect(load(table, 3, 'id,paid\n3,1/14/2026\n', 'max(paid) as paid')).rejects.toThrow('spell them in another way');
      expect(String(await sql(`select count(*) from ${table}`))).toBe('2');
    });

    it('may be loaded beside full ones: by the same job, and by other jobs at the same time', async () => {
      await run({ empty: await loadOf('together', 1, 'city,amount\n'), full: await loadOf('together', 2, FULL) });
      await load('racing', 1, '');
      await Promise.all([FULL, '', FULL, 'city,amount\n'].map((text, i) => load('racing', i + 2, text)));
      expect(String(await sql('select sum(amount) from (from together union all from racing)'))).toBe('327');
    });

    it('leaves the types of its aggregates open, in a table and in a directory', async () => {
      for (const [i, rows] of ['', '', 'Ulm,0.10\nUlm,9.10\n', 'Ulm,100.20\n', ''].entries()) {
        const load = await loadOf('summed', i + 1, `city,amount\n${rows}`, 'max(amount) as most, coalesce(sum(amount), 0) as total');
        await run({ load, copy: query('from load', { output: `/summed/${i}` }) });
      }
      for (const from of ['summed', "'pangu://local/summed'"]) {
        const text = `select concat_ws(' ', max(most), sum(total), count(total)) as line from ${from}`;
        expect(await sql(text)).toEqual([['100.20 109.40 5']]);
        expect((await run({ t: query(text, { result: true }) })).values!.t).toEqual([{ line: '100.20 109.40 5' }]);
      }
      expect((await feitian(['lineage', 'summed', '--dir', cluster().dir])).stdout).not.toContain('stale');
    });

    it('gives a file that can be read alone and with the other days', async () => {
      for (const [i, text] of ['[]', '{"wh": 5}'].entries()) {
        await put(`/days/${i}.json`, text);
        await run({ t: query(`from '/days/${i}.json'`, { output: { path: `/copied/${i}`, format: 'csv' } }) });
        expect(String(await sql("select count(*), sum(wh) from 'pangu://local/copied'"))).toBe(['0,', '1,5'][i]);
      }
    });

    it('does not let a later load drop what a statement has inserted', async () => {
      await load('touched', 1, 'city,amount\n');
      await sql("insert into touched values ('Lyon', 'unknown', '2026-01-05')");
      await load('touched', 2, FULL);
      expect(String(await sql('select amount from touched order by city'))).toBe('100,unknown,9');
    });

    it('leaves a table as it is in a merge, also after passing through other tasks', async () => {
      await sql("create table merged as select date '2026-01-01' as day, 9007199254740993 as id, 1.50 as amount");
      await put('/days/changes.csv', 'day,id,amount\n');
      const before = await sql('from merged');
      for (const changes of [{ run: sh('true', { stdout: 'json' }) }, query("from '/days/changes.csv'")])
        await run({
          changes,
          valid: query('from changes where id > 0'),
          all: query('from valid union all from merged anti join valid using (id)', { output: { table: 'merged' } }),
        });
      expect(await sql('from merged')).toEqual(before);
    });
  });
}
