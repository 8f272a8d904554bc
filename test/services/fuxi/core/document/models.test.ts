import { expect, it } from 'vitest';
import { describeProblem } from '../../../../../services/base/problems.ts';
import { parseJob } from '../../../../../services/fuxi/core/document/document.ts';
import type { Job } from '../../../../../services/fuxi/core/document/job.ts';
import { linkTables } from '../../../../../services/fuxi/core/document/link-tables.ts';
import { selectTasks, tasksOfSelector } from '../../../../../services/fuxi/core/document/select-tasks.ts';
import { query } from '../../../../helpers/short-jobs.ts';

const problemsOf = (fields: object) => {
  const parsed = parseJob({ name: 'j', ...fields });
  return parsed.ok ? [] : parsed.problems.map(describeProblem);
};
const files = { 'm/a.sql': 'select 1 as id', 'm/deep/b.sql': 'from a', 'm/notes.md': '', 'more/c.sql': 'select 1' };
const outside = { connection: 'shop', table: 't' };

it('each model is a task with a table, beside the outputs of its entry', () => {
  const tasks = { a: { output: { key: ['id'] } }, b: { output: ['/b/{date}', outside, { ...outside, table: 'u' }] } };
  const { job } = parseJob({ name: 'j', date: '2026-01-31', models: { directory: './m', schema: 's' }, files, tasks }) as { job: Job };
  expect(job.order).toEqual(['a', 'b', 'a.checks', 'b.export', 'b.2.export']);
  expect(job.tasks).toMatchObject({
    a: { load: { table: 's.a', key: ['id'] } },
    b: { load: { table: 's.b' }, output: { directory: '/b/2026-01-31' } },
  });
});

it.each([
  [{ models: 'none' }, /no .sql file in none/],
  [{ files: { ...files, 'm/deep/A.sql': '' } }, /have the same name/],
  [{ files: { 'm/a copy.sql': '' } }, /a copy.sql needs a name/],
  [{ tasks: { gone: { checks: { rowsMin: 1 } } } }, /no model gone.sql/],
  [{ tasks: { a: query('select 2') } }, /tasks.a.* is the model m.a.sql/],
  [{ tasks: { a: { output: [{ table: 'x' }, { table: 'y' }] } } }, /two SQL tables/],
  [{ tasks: { a: { output: ['/x', '/y'] } } }, /tasks.a.output/],
  [{ tasks: { a: { output: [{ key: ['id'] }, { ...outside, key: ['n'] }] } } }, /different keys/],
  [{ tasks: { a: { output: [{}, { path: '/x', overwrite: true, append: true }] } } }, /output\[1\].append.* is for a "table"/],
])('refuses %j', (fields, message) => {
  expect(problemsOf({ models: 'm', files, ...fields })).toEqual([expect.stringMatching(message)]);
});

it.each([
  ['last', ['last'], { table: 'whole' }],
  ['whole', ['rows', 'merged', 'sibling', 'whole'], undefined],
  ['+last', ['rows', 'merged', 'sibling', 'whole', 'last'], 'whole'],
])('--select %s also runs the tasks without a whole table', (selector, names, input) => {
  const reads = (source: string, output: object) => query('from input', { input: source, output });
  const tasks = {
    rows: query('select 1 as id'),
    merged: reads('rows', { table: 'merged', key: ['id'] }),
    sibling: reads('merged', { table: 'sibling', partition: { p: 1 } }),
    whole: reads('sibling', { table: 'whole' }),
    last: reads('whole', { table: 'last' }),
  };
  const { job } = linkTables((parseJob({ name: 'j', tasks }) as { job: Job }).job) as { job: Job };
  const selected = selectTasks({ tasks }, job, tasksOfSelector(job, selector)!).document.tasks as Record<string, { input: unknown }>;
  expect([Object.keys(selected), selected.last?.input]).toEqual([names, input]);
});

it('--select runs all tasks that get the rows of a cursor, since the cursor moves for them all', () => {
  const merges = (table: string) => query('from input', { input: 'news', output: { table, key: ['id'] } });
  const tasks = { news: query('from input', { input: { ...outside, since: 'at' } }), a: merges('a'), b: merges('b') };
  const { job } = linkTables((parseJob({ name: 'j', tasks }) as { job: Job }).job) as { job: Job };
  expect(selectTasks({ tasks }, job, ['a']).added).toEqual(['news', 'b']);
});
