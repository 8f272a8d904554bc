import { describe, expect, test } from 'vitest';
import { parseJob } from '../../../../../services/fuxi/core/document/document.ts';
import { queryTasks } from '../../../../../services/fuxi/core/document/query-tasks.ts';
import { fileAccessesOf } from '../../../../../services/fuxi/core/document/submission.ts';
import { rangesOfPart, stageProblem } from '../../../../../services/fuxi/core/plan/stage-part.ts';
import { taskInputOf, taskOutputOf } from '../../../../../services/fuxi/core/plan/task-io.ts';
import type { QueryPlan } from '../../../../../services/fuxi/query-contract.ts';

const PATH = 'pangu://local/.odps/queries/q1/plan.json';
const columns = [{ name: 'c0', type: 'BIGINT' }];

const plan = (): QueryPlan => ({
  tables: {
    sales: {
      files: ['pangu://local/a', 'pangu://local/b'],
      sizes: [300, 100],
      format: 'parquet',
      instances: [[[0, 0, 2]], [[0, 2, 1]], [[1, 0, 1]]],
    },
  },
  partitions: 3,
  stages: [
    { name: 's1', instances: 'all', sql: 'from t1', reads: { t1: { table: 'sales' } }, sends: [0] },
    {
      name: 's2',
      instances: 'all',
      sql: 'from s1, s1_all',
      reads: { s1: { stage: 's1', rows: 'partition', columns }, s1_all: { stage: 's1', rows: 'all', columns } },
      sends: 'own',
    },
    {
      name: 's3',
      instances: 'one',
      sql: 'from s1, s2',
      reads: { s1: { stage: 's1', rows: 'partition', columns }, s2: { stage: 's2', rows: 'all', columns } },
    },
  ],
});

// biome-ignore lint/suspicious/noExplicitAny: the tests put into the document what does not belong there.
type Anything = any;
const document = (): Anything => ({
  name: 'query',
  ...queryTasks(plan(), PATH, { filePattern: 'pangu://local/results/q1', format: 'parquet' }),
});
const parsed = (of: unknown) => {
  const result = parseJob(of);
  if (!result.ok) throw new Error(JSON.stringify(result.problems));
  return result.job;
};

describe('the tasks of a query', () => {
  test('follow from its plan', () => {
    const { tasks, order } = parsed(document());
    expect(order).toEqual(['s1', 's2', 's3']);
    expect(order.map((name) => tasks[name]!.instances)).toEqual([3, 3, 1]);
    expect(tasks.s1!.program).toEqual({ kind: 'query', plan: PATH, stage: 's1' });
    expect(tasks.s1!.output).toEqual({
      kind: 'several',
      outputs: [
        { kind: 'shuffle', to: 's2', by: 'broadcast' },
        { kind: 'shuffle', to: 's3' },
      ],
    });
  });

  test('write each output once, however many read it', () => {
    const job = parsed(document());
    const none = { bytes: [], preferred: [], nodes: [], inputBytes: 0, inputFiles: 0 };
    const run = {
      runId: 'r',
      job,
      planned: { tasks: { s1: { ...none, instances: 3 }, s2: { ...none, instances: 3 }, s3: { ...none, instances: 1 } } },
    };
    const directory = '/.fuxi/r/s1';
    expect(taskOutputOf(run, job.tasks.s1!)).toMatchObject({ kind: 'shuffle', directory });
    const winners = () => ({ instances: 3, first: 1, exceptions: {} });
    for (const reader of ['s2', 's3'])
      expect(taskInputOf(run, job.tasks[reader]!, winners)).toMatchObject({
        from: expect.arrayContaining([expect.objectContaining({ directory })]),
      });
  });

  test('need the right to read the plan, and to write the result', () => {
    expect(fileAccessesOf(parsed(document()))).toEqual([
      { operation: 'read', path: PATH },
      { operation: 'write', path: 'pangu://local/results/q1' },
    ]);
  });

  test.each<[string, (document: Anything) => void, string]>([
    [
      'a plan that anybody could write',
      (d) => (d.tasks.s1.run.options.plan = 'pangu://local/home/plan.json'),
      'tasks.s1.run.options.plan: must be a file below /.odps/queries',
    ],
    [
      'a plan elsewhere by way of ..',
      (d) => (d.tasks.s1.run.options.plan = 'pangu://local/.odps/queries/../../x'),
      'tasks.s1.run.options.plan: must be a file below /.odps/queries',
    ],
    ['no stage', (d) => delete d.tasks.s1.run.options.stage, 'tasks.s1.run.options.stage: is missing; it must be text'],
    [
      'no number of instances',
      (d) => delete d.tasks.s1.instances,
      'tasks.s1.instances: must be a number for the operator "query": that in its plan',
    ],
    [
      'files of its own',
      (d) => d.pipes.push({ source: { filePattern: 'pangu://local/a' }, destination: { accessPoint: 's1:input' } }),
      'tasks.s1.run.operator: "query" reads the files that its plan names; remove the pipe from files',
    ],
    [
      'a reader that runs something else',
      (d) => (d.tasks.s2.run = { command: ['cat'] }),
      'tasks.s1.run.operator: "query" can exchange rows only with other tasks that run "query", and not with s2',
    ],
    ['ranges of keys', (d) => (d.pipes[0].shuffle = 'range'), 'tasks.s1.run.operator: "query" sends its rows by "hash" or "broadcast"'],
    [
      'rows that nobody takes',
      (d) => d.pipes.pop(),
      'tasks.s3.run.operator: "query" gives its rows either to other tasks or to one directory',
    ],
    [
      'a result in lines',
      (d) => delete d.pipes.at(-1).destination.format,
      'tasks.s3.run.operator: "query" writes tables; add a "format" beside the "filePattern" of its destination',
    ],
  ])('are refused with %s', (_, change, problem) => {
    const changed = document();
    change(changed);
    const result = parseJob(changed);
    expect(result.ok ? [] : result.problems.map(({ path, message }) => `${path}: ${message}`)).toContain(problem);
  });
});

describe('a task that does not fit the plan of its query', () => {
  test.each<[string, (plan: QueryPlan) => void, string | undefined]>([
    ['it fits', () => {}, undefined],
    ['a stage that is not there', ({ stages }) => void (stages[1]!.name = 's9'), 'there is no such stage'],
    ['another number of instances', (plan) => void (plan.partitions = 4), 'it needs 4 instances, and not 3'],
    [
      'a table with other parts',
      ({ tables, stages }) => {
        tables.sales!.instances.pop();
        stages[1]!.reads.t1 = { table: 'sales' };
      },
      'the table sales has 2 parts',
    ],
    [
      'a stage without a pipe',
      ({ stages }) => void (stages[1]!.reads.s3 = { stage: 's3', rows: 'all', columns }),
      'there is no pipe from s3',
    ],
    ['rows that are not shared out', ({ stages }) => void delete stages[0]!.sends, 's1 sends nothing by partition'],
  ])('is refused: %s', (_, change, problem) => {
    const changed = plan();
    change(changed);
    expect(stageProblem(changed, 's2', 3, ['s1'])).toBe(problem);
  });
});

test('row groups count as equal shares of their file', () => {
  const { tables, stages } = plan();
  expect([0, 1, 2].map((instance) => rangesOfPart(tables.sales!, stages[0]!, instance))).toEqual([
    [[0, 0, 200]],
    [[0, 200, 100]],
    [[1, 0, 100]],
  ]);
});
