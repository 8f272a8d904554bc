import type { WorkflowHandle } from '@temporalio/client';
import { describe, expect, it } from 'vitest';
import { promotionOf, resultOf, startDiff, startUndo } from '../../../infra/operations/trials.ts';
import type { TrialDiff } from '../../../services/fuxi/trials-contract.ts';
import { lineageClient } from '../../../services/lineage/client.ts';
import { failureOf, progressOf, type TestCluster } from '../../helpers/cluster.ts';
import { query, shortJobs } from '../../helpers/short-jobs.ts';

export function keptRowsSuite(cluster: () => TestCluster): void {
  const { start, fail, sql, put } = shortJobs(cluster, 'kept');
  async function run(tasks: object, more?: object): Promise<{ handle: WorkflowHandle; warnings: string }> {
    const handle = await start(tasks, more);
    await handle.result().catch(async () => expect.fail((await failureOf(handle)).message));
    return { handle, warnings: (await progressOf(handle)).warnings!.join('\n') };
  }
  const idsOf = async (table: string) => (await sql(`select id::int from ${table} order by id`)).flat();
  const stateOf = async (table: string) =>
    (await lineageClient(cluster().kuafu, 'local').tableStates({ tables: [table] })).records[0]!.freshness;
  const undo = async (handle: WorkflowHandle) => resultOf(await startUndo(cluster().temporal, await handle.describe()));
  const promote = async (trial: WorkflowHandle) =>
    (await cluster().submit(await promotionOf(cluster().temporal, await trial.describe()), trial.workflowId)).result();

  describe('a merge after a change of its program', () => {
    const sales = (table: string, filter: string, more: object = {}) => ({
      sales: query(`from '/kept/sales.csv' where ${filter}`, { output: { table, key: ['id'] }, ...more }),
    });
    const putSales = () => put('/kept/sales.csv', 'id,amount\n1,10\n2,-4\n');

    it('counts the rows that stay, and is not fresh until a rebuild, which can be undone', async () => {
      await putSales();
      const report = { report: query('select count(*) from corrected', { output: { table: 'corrected_report' } }) };
      await run(sales('corrected', 'true'));
      await run(report, { name: 'report' });
      const corrected = sales('corrected', 'amount > 0');
      expect((await run(corrected, { trial: true })).warnings).toContain('corrected keeps up to 1 row from before');
      expect(await stateOf('corrected')).toBe('fresh');
      for (const _ of ['merged', 'left out']) {
        expect((await run(corrected)).warnings).toContain('corrected keeps up to 1 row from before');
        expect([await stateOf('corrected'), await stateOf('corrected_report')]).toEqual(['unknown', 'unknown']);
      }

      const checked = sales('corrected', 'amount > 0', { checks: { sql: 'from corrected where amount < 0' } });
      const rebuilt = await run(checked, { rebuild: ['sales'] });
      expect(rebuilt.warnings).toContain('the rebuild of corrected removes 1 row');
      expect([await idsOf('corrected'), await stateOf('corrected')]).toEqual([[1], 'fresh']);
      await undo(rebuilt.handle);
      expect([await idsOf('corrected'), await stateOf('corrected')]).toEqual([[1, 2], 'unknown']);

      await sql('delete from corrected where id = 2');
      expect([(await run(corrected)).warnings, await stateOf('corrected')]).toEqual(['', 'fresh']);
    });

    it('notices a correction that comes with a new mode or a new parameter, and notes the rows of other writers', async () => {
      await putSales();
      await run(sales('was_replaced', 'true', { output: { table: 'was_replaced' } }));
      expect((await run(sales('was_replaced', 'amount > 0'))).warnings).toContain('keeps up to 1 row from before');
      await run(sales('got_parameter', 'true'));
      const atLeast = (table: string, least: string) => run(sales(table, 'amount > {least}'), { parameters: { least } });
      expect((await atLeast('got_parameter', '0')).warnings).toContain('keeps up to 1 row from before');
      await atLeast('other_value', '-9');
      const { handle, warnings } = await atLeast('other_value', '0');
      expect([warnings, (await progressOf(handle)).notes]).toEqual([
        '',
        expect.arrayContaining([expect.stringContaining('keeps 1 row of other jobs or parameters')]),
      ]);
      const states = await Promise.all(['was_replaced', 'got_parameter', 'other_value'].map(stateOf));
      expect(states).toEqual(['unknown', 'unknown', 'fresh']);
      const { records } = await lineageClient(cluster().kuafu, 'local').tableStates({ tables: ['other_value'] });
      expect(records).toMatchObject([{ hasEarlierRows: true }]);
    });

    it('counts only the files that its task has read as its program', async () => {
      const tasks = { ids: { run: { python: 'ids.py#ids' }, output: { table: 'by_script', key: ['id'] } } };
      const script = (id: number) => `def ids():\n    return [{'id': ${id}}]\n`;
      const warningsWith = async (id: number, other: string) =>
        (await run(tasks, { files: { 'ids.py': script(id), 'other.py': other } })).warnings;
      await warningsWith(1, '# a');
      await sql('insert into by_script values (7)');
      expect(await warningsWith(1, '# b')).toBe('');
      expect(await warningsWith(2, '# b')).toContain('by_script keeps up to 2 rows from before');
    });

    it('keeps the rows that are accepted, and then refuses to lose them', async () => {
      await putSales();
      await run(sales('accepted', 'true'));
      const corrected = sales('accepted', 'amount > 0');
      await run(corrected);
      for (const more of [{ acceptRows: ['sales'] }, {}])
        expect([(await run(corrected, more)).warnings, await stateOf('accepted')]).toEqual(['', 'fresh']);
      expect((await fail(corrected, { rebuild: ['sales'] })).message).toContain('A rebuild would remove 1 row');
      expect(await idsOf('accepted')).toEqual([1, 2]);
    });

    it('loses the rows of other periods only by the promotion of a trial', async () => {
      const daily = (factor: number) => ({
        days: query(`select day(date '{date}') as id, ${factor} as v`, { output: { table: 'days', key: ['id'] } }),
      });
      expect((await run(daily(1), { date: '2026-01-01' })).warnings).toBe('');
      const more = { date: '2026-01-02' };
      const { warnings } = await run(daily(2), more);
      expect(warnings).toContain('The table also has rows of other periods');
      expect(warnings).not.toContain('--rebuild');
      expect((await fail(daily(2), { ...more, rebuild: ['days'] })).message).toContain('nothing is published');
      const trial = await run(daily(2), { ...more, rebuild: ['days'], trial: true });
      expect(trial.warnings).toContain('removes 1 row that this run did not give. They include rows of other periods');
      const { outputs } = await resultOf<TrialDiff>(await startDiff(cluster().temporal, await trial.handle.describe()));
      expect(outputs).toMatchObject([{ rows: { removed: { count: 1 } } }]);
      expect(await idsOf('days')).toEqual([1, 2]);
      await promote(trial.handle);
      expect([await idsOf('days'), await stateOf('days')]).toEqual([[2], 'fresh']);
    });

    it('rebuilds only its partition, however the document spells that', async () => {
      await sql('create table zones (id int, zone int) partitioned by (zone)');
      await sql('insert into zones values (7, 2)');
      const zone = (count: number) => ({
        zone: query(`select range as id from range(${count})`, { output: { table: 'zones', key: ['id'], partition: { ZONE: '1' } } }),
      });
      await run(zone(3));
      expect((await run(zone(1))).warnings).toContain('keeps up to 2 rows');
      await run(zone(1), { rebuild: ['zone'] });
      expect(await idsOf('zones')).toEqual([0, 7]);
    });
  });

  it('a task that names a table of which its job merges only some rows is warned that it sees just those', async () => {
    const job = (reader: object = {}) => ({
      orders: query(`select range as id from range(case when '{date}' = '2026-01-01' then 10 else 2 end)`, {
        output: { table: 'orders', key: ['id'] },
      }),
      total: query('select count(*) as id from orders', { output: { table: 'orders_total' }, ...reader }),
    });
    expect((await run(job(), { date: '2026-01-01' })).warnings).toBe('');
    for (const _ of ['merged', 'left out'])
      expect((await run(job(), { date: '2026-01-02' })).warnings).toMatch(
        /^total: it sees only .* not the 8 other rows of the table orders/,
      );
    expect(await idsOf('orders_total')).toEqual([2]);
    expect((await run(job({ inputs: { orders: 'orders' } }), { date: '2026-01-02' })).warnings).toBe('');
  });
}
