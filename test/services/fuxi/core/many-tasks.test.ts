import { expect, test } from 'vitest';
import { parseJob } from '../../../../services/fuxi/core/document/document.ts';
import { lineageProblems } from '../../../../services/fuxi/core/job-master/task-origins.ts';

test.each([
  [600, 0],
  [700, 1],
])('a chain of %i tables has %i problems with the size of its lineage', (length, problems) => {
  const tasks = Array.from({ length }, (_, i) => [
    `t${i}`,
    { run: { sql: 'from input' }, input: i > 0 ? `t${i - 1}` : '/in', output: { table: `t${i}` } },
  ]);
  const parsed = parseJob({ name: 'chain', tasks: Object.fromEntries(tasks) });
  expect(parsed.ok && lineageProblems(parsed.job)).toHaveLength(problems);
});

test.each([
  [100, true],
  [101, false],
])('whether a job may mirror %i tables is %s', (length, ok) => {
  const tasks = Array.from({ length }, (_, i) => [
    `t${i}`,
    {
      run: { sql: 'select id from input' },
      input: { connection: 'shop', table: `t${i}`, since: 'at' },
      output: { table: `t${i}`, key: ['id'] },
    },
  ]);
  expect(parseJob({ name: 'mirror', tasks: Object.fromEntries(tasks) }).ok).toBe(ok);
});
