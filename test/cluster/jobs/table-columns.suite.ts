import { describe, expect, it } from 'vitest';
import { startWorkflow } from '../../../infra/cli/shared/start-workflow.ts';
import { requireJob } from '../../../infra/operations/existing-job.ts';
import { promotionOf, resultOf } from '../../../infra/operations/trials.ts';
import { newId } from '../../../services/base/ids.ts';
import type { TrialDiff } from '../../../services/fuxi/trials-contract.ts';
import { progressOf, type TestCluster } from '../../helpers/cluster.ts';
import { pipelines } from '../../helpers/pipelines.ts';
import { query, shortJobs } from '../../helpers/short-jobs.ts';

export const tableColumnsSuite = (cluster: () => TestCluster) =>
  describe("a table's columns", () => {
    const { start, run, fail, notes, sql, put } = shortJobs(cluster, 'columns');
    const load = (table: string, rows: string, more: object = {}) => ({ rows: query(rows, { output: { table }, ...more }) });
    const columnsOf = async (table: string) => (await sql(`describe ${table}`)).map(([name, type]) => `${name} ${type}`).join(', ');
    const about = async (type: string, job: string) =>
      resultOf<TrialDiff>(await startWorkflow(cluster().temporal, type, newId('about'), { job }));

    it('a column that a query drops fails its readers and checks, and returns with the earlier query', async () => {
      const [wide, narrow] = ["select 1 as id, 'paid' as payment", 'select 1 as id'];
      const reader = "from model where payment <> 'paid'";
      await run(load('model', wide));
      expect((await fail(load('model', narrow, { checks: { sql: reader } }))).message).toContain('payment');
      expect(await notes(load('model', narrow), { name: 'renamed' })).toContain('the load drops payment');
      expect((await fail(load('report', reader))).message).toContain('payment');
      await run(load('model', wide, { checks: { sql: reader } }));
      expect(await sql('from model')).toEqual([[1, 'paid']]);
    });

    it('a trial shows the columns of a changed source, its promotion sets them, and an undo restores the old ones', async () => {
      await sql('create table origin as select 1 as id, 2 as n');
      const tasks = load('copied', 'from origin');
      await run(tasks);
      await sql("create or replace table origin as select 'x' as m, 1::bigint as id where false");
      const trial = await start(tasks, { trial: true });
      await resultOf(trial);
      expect((await about('fuxiDiff', trial.workflowId)).outputs[0]!.columns).toEqual([
        { name: 'm', after: 'VARCHAR' },
        { name: 'id', before: 'INTEGER', after: 'BIGINT' },
        { name: 'n', before: 'INTEGER' },
      ]);
      await resultOf(
        await cluster().submit(
          await promotionOf(cluster().temporal, await requireJob(cluster().temporal, trial.workflowId)),
          trial.workflowId,
        ),
      );
      expect(await columnsOf('copied')).toBe('m VARCHAR, id BIGINT');
      await about('fuxiUndo', trial.workflowId);
      expect(await sql('select id, n from copied')).toEqual([[1, 2]]);
      await run(tasks);
      expect(await columnsOf('copied')).toBe('m VARCHAR, id BIGINT');
    });

    it("a day's CSV changes no column, but an edit does, even if it gives the same rows", async () => {
      await put('/days/20260101.csv', 'id,note\n1,a\n');
      await put('/days/20260102.csv', 'id\n2\n');
      const tasks = (edit: string) => ({ day: query("from '/days/{date:yyyyMMdd}.csv'"), ...load('daily', `from day ${edit}`) });
      await run(tasks(''), { date: '2026-01-01' });
      await run(tasks('limit 5'), { date: '2026-01-01' });
      expect(await sql('show versions daily')).toHaveLength(1);
      const second = await start(tasks('limit 5'), { date: '2026-01-02', name: 'renamed' });
      await resultOf(second);
      expect(String((await progressOf(second)).warnings)).toContain('default or null: note');
      await run(tasks('limit 6'), { date: '2026-01-02', name: 'renamed' });
      expect(await columnsOf('daily')).toBe('id BIGINT');
    });

    it("a pipeline's table follows its step, also one of an earlier job", async () => {
      const { write, succeed } = pipelines(cluster);
      const code = `import { sql } from 'feitian/pipeline';
    export async function edited() {
      await sql\`select 1 as a, 2 as b\`.publish({ table: 'stepped' });
      const step = await sql\`select 'x' as b\`;
      await step.publish({ table: 'stepped' });
    }`;
      await succeed('pipeline', 'run', await write('edited.ts', code));
      expect(await columnsOf('stepped')).toBe('b VARCHAR');
    });

    it('a large result follows its Parquet files', async () => {
      const tasks = load('large', "from '/large'");
      for (const id of ['range as id, 1 as dropped', 'range::text as id']) {
        await run({ files: query(`select ${id}, sha256(range::text) as text from range(200000)`, { output: '/large' }) });
        await run(tasks);
      }
      expect(await columnsOf('large')).toBe('id VARCHAR, text VARCHAR');
      expect(await sql('select count(*)::int from large where sha256(id) = text')).toEqual([[200_000]]);
    });

    it("a function's table follows its code and its typed input, but not its objects", async () => {
      const tasks = { rows: { run: { typescript: 'f.mjs#f' }, input: { table: 'given' }, output: { table: 'made' } } };
      const runWith = (row: string) => run(tasks, { files: { 'f.mjs': `export const f = (rows) => rows.map((row) => (${row}));` } });
      const sparse = "{ ...row, ...(row.a === 'x' && { c: 'c' }) }";
      await sql("create table given as select 'x' as a, 'y' as b");
      await runWith(sparse);
      await sql("update given set a = 'z'");
      await runWith(sparse);
      expect(await sql('from made')).toEqual([['z', 'y', null]]);
      await sql('alter table given drop b');
      await runWith(sparse);
      expect(await sql('from made')).toEqual([['z']]);
      await runWith('{ d: row.a }');
      expect(await columnsOf('made')).toBe('d VARCHAR');
    });
  });
