import { describe, expect, it } from 'vitest';
import type { TestCluster } from '../../helpers/cluster.ts';
import { query, shortJobs } from '../../helpers/short-jobs.ts';
import { lacksOpenpyxl, writeWorkbook } from '../../helpers/workbooks.ts';

export const workbooksSuite = (cluster: () => TestCluster) =>
  describe.skipIf(lacksOpenpyxl())('workbooks', () => {
    const { run, fail } = shortJobs(cluster);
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

    it('on the web get the command that copies them', async () => {
      const { message } = await fail({ all: query('from input', { input: 'https://example.org/sales.xlsx', result: true }) });
      expect(message).toMatch(/curl .*feitian fs put/s);
    });
  });
