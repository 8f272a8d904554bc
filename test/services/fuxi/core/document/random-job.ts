import { seededRandom } from '../../../../helpers/seeded-random.ts';

/** A document with the fields of release 0.3, and links as the planner could find them. Many of these documents are invalid. */
export function randomJob(seed: number) {
  const random = seededRandom(seed);
  const pick = <T>(...values: T[]): T => values[random.int(values.length)]!;
  const some = (share: number, fields: object) => Object.fromEntries(Object.entries(fields).filter(() => random.next() < share));
  const input = () =>
    pick<unknown>(
      ...['first', '/in/*.csv', { table: 'stored' }, { files: '/images' }, { path: '/in', format: pick('lines', 'csv') }],
      ...[
        { connection: 'shop', table: 'orders', ...some(0.5, { since: 'at' }) },
        { connection: 'lake', path: 'clicks' },
      ],
    );
  const change = pick<object>({}, { key: ['id'] }, { append: true });
  const run = pick<object>(
    ...[{ sql: 'from input' }, { sql: 'from input, first' }, { python: 'a.py#f' }, { typescript: 'a.ts#f' }, { module: 'a.mjs#f' }],
    ...[{ command: ['cat'], ...some(0.5, { stdin: 'csv', stdout: 'csv' }) }, { operator: pick('sort', 'copy') }],
  );
  const output = pick<unknown>('/out', { files: '/out' }, { table: 'out', ...change }, { connection: 'shop', table: 'out', ...change });
  const task = {
    run,
    ...some(0.8, { input: input(), output }),
    ...some(0.3, { inputs: { one: input(), two: input() }, checks: { unique: ['id'] }, needs: 'first', labels: { disk: 'ssd' } }),
    ...some(0.3, { timeout: '1m', atOnce: 2, resources: { cpu: 2 }, retry: { maxAttempts: 2, delay: '1s', memoryMiBMax: 4096 } }),
    ...some(0.08, { batches: true, cursor: true, forEach: [1, 2], env: { A: 'a' }, result: true, cache: true, when: 'published' }),
  };
  const pipe = (source: object, destination: object, fields = {}) => ({ source, destination, ...fields });
  const pipes = Object.values(
    some(0.15, [
      pipe({ accessPoint: 'first:output' }, { accessPoint: 'task:piped' }),
      pipe({ filePattern: 'pangu://local/side' }, { accessPoint: 'task:side' }),
      pipe({ accessPoint: 'first:output' }, { accessPoint: 'task:input' }, { shuffle: 'hash' }),
      pipe({ accessPoint: 'task:output' }, { filePattern: 'pangu://local/parts', partitions: 2 }),
    ]),
  );
  const last = some(0.2, { last: { run: { sql: 'from input' }, input: { table: 'out' }, when: 'published' } });
  const links = {
    ...('sql' in run && run.sql !== 'from input' && some(0.5, { task: { tables: { first: { task: 'first' } } } })),
    ...('checks' in task && { 'task.checks': { tables: { task: { task: 'task' } } } }),
  };
  const tasks = { first: { run: { sql: 'select 1 as id' } }, task, ...last };
  return { document: { name: 'job', programs: 'pangu://local/programs.tgz', ...some(0.5, { date: '2026-01-31' }), tasks, pipes }, links };
}
