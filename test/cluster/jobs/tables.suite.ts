import { beforeAll, describe, expect, it } from 'vitest';
import { newId } from '../../../services/base/ids.ts';
import { outputLines, progressOf, resultOf, type TestCluster } from '../../helpers/cluster.ts';

export const tablesSuite = (cluster: () => TestCluster) =>
  describe('SQL over files', () => {
    let test: TestCluster;
    let directory: string;

    beforeAll(async () => {
      test = cluster();
      directory = `/${newId('tables')}`;
      await test.pangu.writeFile(`${directory}/in/march.csv`, 'order,customer\n1,5\n2,5\n3,7\n', { parents: true });
      await test.pangu.writeFile(`${directory}/in/april.csv`, 'order;customer\n4;5.0\n5;\n6;8.0\n', { parents: true });
    });

    /** Each file is large enough for an instance of its own. */
    const run = async (sql: string, instances: number | 'auto', to: string) => {
      const source = { filePattern: `pangu://local${directory}/in`, format: 'csv', splitBytes: 1 };
      const handle = await test.submit({
        name: newId('tables'),
        tasks: { sum: { run: { sql }, instances } },
        pipes: [
          { source, destination: { accessPoint: 'sum:input' } },
          { source: { accessPoint: 'sum:output' }, destination: { filePattern: `pangu://local${directory}/${to}` } },
        ],
      });
      const { tasks } = await resultOf(handle);
      return {
        instances: tasks.sum!.instances,
        lines: await outputLines(test.pangu, `${directory}/${to}`),
        notes: (await progressOf(handle)).notes,
      };
    };

    it('answers for all of its input, however many instances that could have had', async () => {
      const reading = 'sum: CSV separated by ";" or ",", with a header: order BIGINT, customer DECIMAL(18,1)';
      const total = await run('select customer, count(*) from input group by all', 'auto', 'total');
      expect(total).toEqual({
        instances: 1,
        lines: ['\t1', '5.0\t3', '7.0\t1', '8.0\t1'],
        notes: [reading, 'sum: its query runs in 2 stages'],
      });
      const rows = await run('select "order" * 10 from input', 'auto', 'rows');
      expect(rows).toEqual({ instances: 2, lines: ['10', '20', '30', '40', '50', '60'], notes: [reading] });
    });

    it('runs in stages with its side inputs, starts again for a value unlike the samples, and replaces its input safely', async () => {
      const line = (n: number | string) => `{"n": ${n}, "pad": "${'-'.repeat(1000)}"}\n`;
      const lines = Array.from({ length: 40_000 }, (_, i) => line(i % 2));
      // Between two samples.
      lines[15_000] = line('"many"');
      await test.pangu.writeFile(`${directory}/large/a.json`, lines.join(''), { parents: true });
      await test.pangu.writeFile(`${directory}/names.txt`, '0\n1\nmany\nnone\n');
      const sql = 'select line, count(n) from names left join input on n::text = line group by line order by line';
      const handle = await test.submit({
        name: 'stages',
        tasks: { count: { run: { sql } } },
        pipes: [
          {
            source: { filePattern: `pangu://local${directory}/large`, format: 'json', splitBytes: 16 << 20 },
            destination: { accessPoint: 'count:input' },
          },
          { source: { filePattern: `pangu://local${directory}/names.txt` }, destination: { accessPoint: 'count:names' } },
          { source: { accessPoint: 'count:output' }, destination: { filePattern: `pangu://local${directory}/large`, overwrite: true } },
        ],
      });
      const { tasks } = await resultOf(handle);
      expect(Math.max(...Object.values(tasks).map(({ instances }) => instances))).toBe(3);
      expect(String(await test.pangu.readFile(`${directory}/large/part-00000`))).toBe('0\t19999\n1\t20000\nmany\t1\nnone\t0\n');
      expect(await test.pangu.glob('/.trash/**/a.json')).toHaveLength(1);
    });

    it('says that each instance answers for a part, where a number of them was asked for', async () => {
      const { lines, notes } = await run('select count(*) from input', 2, 'parts');
      expect([lines, notes!.at(-1)]).toEqual([['3', '3'], 'sum: each instance answers for its own part of the input']);
    });
  });
