import { describe, expect, it } from 'vitest';
import type { TestCluster } from '../../helpers/cluster.ts';
import { query, sh, shortJobs } from '../../helpers/short-jobs.ts';

const NAMES = Buffer.from('name\nNowak\nWa\xb3\xeacka\n', 'latin1');
const options = { encoding: 'windows-1250' };

export const textSuite = (cluster: () => TestCluster) =>
  describe('text as a locale writes it', () => {
    const { run, fail } = shortJobs(cluster, 'text');
    const save = (path: string) => cluster().pangu.writeFile(path, NAMES, { parents: true });
    const read = (path: string) => cluster().pangu.readFile(`${path}/part-00000`);

    it.each([
      ['csv', 'name'],
      ['lines', 'line'],
    ])('as %s in another encoding is refused by a query, until the option that the message names is set', async (format, column) => {
      const path = `/text/${format}`;
      await save(path);
      const tasksFor = (input: object) => ({
        last: query(`select ${column} as name from input where ${column} like 'W%'`, { input: { path, format, ...input }, result: true }),
      });
      const { message } = await fail(tasksFor({}));
      expect(message).toMatch(new RegExp(`${path}, line 3 is not UTF-8 text.*set "encoding" in the "options" of the input`));
      expect((await run(tasksFor({ options }))).values).toEqual({ last: [{ name: 'Wałęcka' }] });
    });

    it('reaches a command as it is, or as UTF-8 if its encoding is declared', async () => {
      const path = '/text/command';
      await save(path);
      await run({
        bytes: { run: sh('cat'), input: path, output: '/text-out/bytes' },
        text: { run: sh('cat'), input: { path, options }, output: '/text-out/text' },
      });
      expect(await read('/text-out/bytes')).toEqual(NAMES);
      expect(String(await read('/text-out/text'))).toBe('name\nNowak\nWałęcka\n');
    });

    it('is decoded for the side input of a pipe, and in a query that names its path', async () => {
      const filePattern = 'pangu://local/text/side';
      await save('/text/side');
      const named = query(`select max(name) as name from read_csv('${filePattern}', encoding = 'windows-1250')`, { result: true });
      const pipes = [
        { source: { filePattern }, destination: { accessPoint: 'side:input' } },
        { source: { filePattern, table: options }, destination: { accessPoint: 'side:names' } },
        { source: { accessPoint: 'side:output' }, destination: { filePattern: 'pangu://local/text-out/side' } },
      ];
      const { values } = await run({ named, side: { run: sh('cat > /dev/null; tail -n 1 names') } }, { pipes });
      expect(values).toEqual({ named: [{ name: 'Wałęcka' }] });
      expect(String(await read('/text-out/side'))).toBe('Wałęcka\n');
    });

    it('has dates that a later task may group, but not order as text', async () => {
      await cluster().pangu.writeFile('/text/days.csv', 'day\n12/31/2025\n01/02/2026\n9/5/2025\n', { parents: true });
      const tasksFor = (sql: string) => ({ staged: query("from '/text/days.csv'"), report: query(sql, { result: true }) });
      expect((await fail(tasksFor('select max(day) as last from staged'))).message).toContain("strptime(day, '%m/%d/%Y')");
      const converted = "select max(strptime(day, '%m/%d/%Y'))::date::text as last, count(distinct day)::int as n from staged";
      expect((await run(tasksFor(converted))).values).toEqual({ report: [{ last: '2026-01-02', n: 3 }] });
    });
  });
