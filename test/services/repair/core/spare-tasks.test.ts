import fc from 'fast-check';
import { expect, test } from 'vitest';
import { withoutTasks } from '../../../../services/fuxi/core/document/select-tasks.ts';
import { definitionOf } from '../../../../services/fuxi/core/reuse/task-definition.ts';
import { outputsByTask, partWithout, taskGraphOf } from '../../../../services/repair/core/spare-tasks.ts';
import { openJobAt } from '../../../helpers/linked-job.ts';

const jobAt = await openJobAt();
const DAY = '2026-01-05';

test('a part has each output that is not made from a harmful task, and its tasks are as in the whole job', async () => {
  const shape = fc.record({
    reads: fc.uniqueArray(fc.nat(4), { maxLength: 2 }),
    hasOutput: fc.boolean(),
    isHarmful: fc.nat(3).map((n) => n === 0),
  });
  const property = fc.asyncProperty(fc.array(shape, { minLength: 2, maxLength: 6 }), async (shapes) => {
    const sourcesOf = (i: number): number[] => shapes[i]!.reads.filter((each) => each < i);
    const isBlocked = (i: number): boolean => shapes[i]!.isHarmful || sourcesOf(i).some(isBlocked);
    const namesOf = (counts: (i: number) => boolean): string[] => shapes.flatMap((_, i) => (counts(i) ? `t${i}` : []));
    const tasks = shapes.map(({ hasOutput }, i) => {
      const sql = ['select 1 as n', ...sourcesOf(i).map((each) => `from t${each}`)].join(' union all ');
      return [`t${i}`, { run: { sql }, ...(hasOutput && { output: { table: `o${i}`, partition: { day: '{date}' } } }) }];
    });
    const document = { name: 'a', schedule: { cron: '@daily' }, tasks: Object.fromEntries(tasks) };
    const whole = await jobAt(document, DAY);
    const harmful = namesOf((i) => shapes[i]!.isHarmful);
    const part = partWithout({ graph: taskGraphOf(whole), outputs: outputsByTask(whole), atRisk: [] }, harmful);

    expect(part?.writers ?? []).toEqual(namesOf((i) => shapes[i]!.hasOutput && !isBlocked(i)));
    if (!part) return;
    expect(part.without).toEqual(expect.arrayContaining(namesOf(isBlocked)));
    for (const task of Object.values((await jobAt(withoutTasks(document, part.without), DAY)).tasks))
      expect(definitionOf(task, false)).toEqual(definitionOf(whole.tasks[task.name]!, false));
  });
  await fc.assert(property, { numRuns: 30 });
});

test('the tasks that get the rows of one cursor run together or not at all', async () => {
  const merge = (table: string, sql: string) => ({ run: { sql }, output: { table, key: ['id'] } });
  const changed = { run: { sql: 'from input' }, input: { connection: 'shop', table: 'orders', since: 'at' } };
  const other = { run: { sql: 'select 1' }, output: '/other' };
  const job = await jobAt(
    { name: 'a', schedule: { cron: '@daily' }, tasks: { changed, a: merge('x', 'from changed'), b: merge('y', 'from changed'), other } },
    DAY,
  );
  expect(partWithout({ graph: taskGraphOf(job), outputs: outputsByTask(job), atRisk: [] }, ['a'])?.writers).toEqual(['other']);
});
