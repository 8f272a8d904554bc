import { describe, expect, it } from 'vitest';
import { describeProblems } from '../../../../../services/base/problems.ts';
import { SANDBOX_NODE_LABEL } from '../../../../../services/fuxi/contract.ts';
import { parseJob } from '../../../../../services/fuxi/core/document/document.ts';

const wordCount = () => ({
  name: 'wordcount',
  tasks: {
    map: { run: { module: 'wordcount.ts#map' } },
    reduce: { run: { command: ['awk', '-f', 'reduce.awk'] }, instances: 8 },
  },
  pipes: [
    { source: { filePattern: 'pangu://local/books/*.txt', format: 'lines' }, destination: { accessPoint: 'map:input' } },
    { source: { accessPoint: 'map:output' }, destination: { accessPoint: 'reduce:input' }, shuffle: 'hash' },
    { source: { accessPoint: 'reduce:output' }, destination: { filePattern: 'pangu://local/out/' } },
  ] as Record<string, unknown>[],
});

// biome-ignore lint/suspicious/noExplicitAny: the tests put into the document what does not belong there.
type Anything = any;

function problems(change: (document: Anything) => void): string[] {
  const document = wordCount();
  change(document);
  const parsed = parseJob(document);
  return parsed.ok ? [] : parsed.problems.map(({ path, message }) => `${path}: ${message}`);
}

describe('parseJob', () => {
  it('sends commands that must be separated from their node to nodes with a sandbox', () => {
    const document = wordCount() as Anything;
    Object.assign(document.tasks.reduce, { network: false, labels: { disk: 'ssd' } });
    const parsed = parseJob(document) as Anything;
    expect(parsed.job.tasks.map.labels).toBeUndefined();
    expect(parsed.job.tasks.reduce.labels).toEqual({ disk: 'ssd', ...SANDBOX_NODE_LABEL });
  });

  it('fills in every default and turns pipes into inputs and outputs', () => {
    const parsed = parseJob(wordCount());
    expect(parsed).toMatchObject({
      ok: true,
      job: {
        user: 'default',
        quotaGroup: 'default',
        priority: 5,
        order: ['map', 'reduce'],
        tasks: {
          map: {
            instances: 'auto',
            resources: { cpu: 1, memoryMiB: 256, virtual: {} },
            maxAttempts: 4,
            backup: { enabled: true, slowdown: 2, afterFraction: 0.5 },
            inputs: { input: { kind: 'files', sources: [{ filePattern: 'pangu://local/books/*.txt' }], format: { kind: 'lines' } } },
            output: { kind: 'shuffle', to: 'reduce' },
          },
          reduce: {
            inputs: { input: { kind: 'shuffle', from: ['map'] } },
            output: { kind: 'files', directory: 'pangu://local/out', overwrite: false },
          },
        },
      },
    });
  });

  it('gives output in partitions a task of its own, which reads it by the hash of the keys', () => {
    const document = wordCount();
    (document.pipes[2]!.destination as Anything).partitions = 16;
    const parsed = parseJob(document);
    expect(parsed).toMatchObject({
      job: {
        order: ['map', 'reduce', 'reduce.partitions'],
        tasks: {
          reduce: { instances: 8, output: { kind: 'shuffle', to: 'reduce.partitions' } },
          'reduce.partitions': {
            instances: 16,
            inputs: { input: { kind: 'shuffle', from: ['reduce'] } },
            output: { kind: 'files', directory: 'pangu://local/out', overwrite: false },
          },
        },
      },
    });
  });

  it.each(['pangu://local/', 'file:///data', 'file:///data/a b*\n'])('reads files from %j', (filePattern) => {
    expect(problems((document) => (document.pipes[0].source.filePattern = filePattern))).toEqual([]);
  });

  it.each(['constructor', 'toString', 'hasOwnProperty'])('knows no task that only every object has: %s', (name) => {
    const told = problems((document) => {
      document.pipes[0].destination.accessPoint = `${name}:input`;
      document.pipes[2].source.accessPoint = `${name}:output`;
    });
    expect(told.filter((problem) => problem.includes(name))).toHaveLength(2);
  });

  it('tells what is wrong with single fields and what does not fit together at once', () => {
    const told = problems((document) => {
      document.name = 'x y';
      document.tasks.map.instances = -1;
      document.pipes[1].source.accessPoint = 'zz:output';
      document.pipes[2].destination.filePattern = 'pangu://local/.fuxi/mine';
    });
    expect(told).toEqual([
      'name: must be 1 to 100 letters, digits, "_", "." or "-"',
      'tasks.map.instances: must be "auto" or a whole number from 1 to 100000',
      'pipes[1].source.accessPoint: there is no task "zz"; the tasks are map, reduce',
      'pipes[2].destination.filePattern: /.fuxi is reserved for private files of jobs',
    ]);
  });

  it('does not miss the input of a task whose other field is wrong', () => {
    const told = problems((document) => {
      document.tasks.rows = { run: { sql: 'select 1' } };
      document.tasks.copy = { run: { command: ['cat'], stdin: 'csv' }, input: 'rows', instances: -1 };
    });
    expect(told).toEqual(['tasks.copy.instances: must be "auto" or a whole number from 1 to 100000']);
  });

  it.each([
    ['nothing', undefined],
    ['an empty object', {}],
    ['two programs', { command: ['cat'], module: 'a.ts#b' }],
  ])('a task whose program is %s is told what it needs', (_, run) => {
    const [told] = problems((document) => {
      document.tasks.map.run = run;
    });
    expect(told).toMatch(
      /^tasks\.map\.run: must (be an object with|have exactly one of) "python", "typescript", "sql", "dbt", "command", "module" or "operator"/,
    );
  });

  it.each([null, 1, 'text', [], [1], { tasks: 1, pipes: 1 }, { tasks: { a: null }, pipes: [null] }])(
    'refuses %j without stumbling',
    (document) => {
      expect(parseJob(document).ok).toBe(false);
    },
  );

  it('orders tasks after what they read, however they are written', () => {
    const document = wordCount();
    document.tasks = { reduce: document.tasks.reduce, map: document.tasks.map };
    const parsed = parseJob(document);
    expect(parsed.ok && parsed.job.order).toEqual(['map', 'reduce']);
  });

  it.each<[string, (document: Anything) => void, string]>([
    ['a missing name', (d) => delete d.name, 'name: is missing; it must be text'],
    ['an unknown field', (d) => (d.colour = 'red'), 'colour: is not a known field'],
    ['an unknown field of a task', (d) => (d.tasks.map.cpus = 2), 'tasks.map.cpus: is not a known field'],
    ['a negative cpu', (d) => (d.tasks.map.resources = { cpu: -1 }), 'tasks.map.resources.cpu: '],
    [
      'a number where a text is wanted',
      (d) => (d.tasks.map.run = { command: ['sleep', 10] }),
      'tasks.map.run.command[1]: must be text: put it',
    ],
    ['a number stored as text', (d) => (d.priority = '5'), 'priority: must be a number, without quotes'],
    ['a text where true is wanted', (d) => (d.pipes[2].destination.overwrite = 'yes'), 'pipes[2].destination.overwrite: must be true or'],
    ['instances of zero', (d) => (d.tasks.map.instances = 0), 'tasks.map.instances: '],
    ['a task without a program', (d) => delete d.tasks.map.run, 'tasks.map.run: '],
    ['an empty command', (d) => (d.tasks.map.run = { command: [] }), 'tasks.map.run.command: must name a program'],
    ['an empty query', (d) => (d.tasks.map.run = { sql: ' ' }), 'tasks.map.run.sql: must be a query'],
    ['an unknown format', (d) => (d.pipes[0].source.format = 'xml'), 'pipes[0].source.format: must be "lines", "file", "csv"'],
    [
      'a table for a module',
      (d) => (d.pipes[0].source.format = 'csv'),
      'pipes[0].source.format: only SQL, functions and commands with "stdin" read "csv"',
    ],
    [
      'a table from a command',
      (d) => (d.pipes[2].destination.format = 'csv'),
      'pipes[2].destination.format: only SQL, functions and commands',
    ],
    [
      'whole files for SQL',
      (d) => {
        d.tasks.map.run = { sql: 'from input' };
        d.pipes[0].source.format = 'file';
      },
      'pipes[0].source.format: SQL reads "lines", "csv"',
    ],
    ['a module without an export', (d) => (d.tasks.map.run = { module: 'wordcount.ts' }), 'tasks.map.run.module: must be'],
    ['an unknown operator', (d) => (d.tasks.map.run = { operator: 'sart' }), 'tasks.map.run.operator: there is no operator "sart"'],
    ['a sort that writes no files', (d) => (d.tasks.map.run = { operator: 'sort' }), 'tasks.map.run.operator: "sort" reads files and'],
    [
      'an unknown option of sort',
      (d) => (d.tasks.map.run = { operator: 'sort', options: { keys: [{ column: 0 }], reverse: true } }),
      'tasks.map.run.options.keys[0].column: must be at least 1',
    ],
    [
      'no tasks',
      (d) => {
        d.tasks = {};
        d.pipes = [];
      },
      'tasks: must hold at least one task',
    ],
    [
      'a pipe to a task that is not there',
      (d) => (d.pipes[1].destination.accessPoint = 'sum:input'),
      'pipes[1].destination.accessPoint: there is no task "sum"',
    ],
    [
      'a pipe into an output',
      (d) => (d.pipes[0].destination.accessPoint = 'map:output'),
      'pipes[0].destination.accessPoint: must be "<task>:input", not "map:output"',
    ],
    ['a pipe between tasks without shuffle', (d) => delete d.pipes[1].shuffle, 'pipes[1].shuffle: a pipe between tasks needs'],
    ['an unknown shuffle', (d) => (d.pipes[1].shuffle = 'ring'), 'pipes[1].shuffle: must be "hash", "range", "one-to-one" or "broadcast"'],
    [
      'pipes that give an instance different keys',
      (d) => {
        d.tasks.more = d.tasks.map;
        d.pipes.push({ source: { accessPoint: 'more:output' }, destination: { accessPoint: 'reduce:input' }, shuffle: 'range' });
      },
      'pipes[3].shuffle: reduce:input can\'t read both "hash" and "range"',
    ],
    [
      'a pipe beside one that is one-to-one',
      (d) => {
        d.tasks.more = d.tasks.map;
        d.pipes[1].shuffle = 'one-to-one';
        d.pipes.push({ source: { accessPoint: 'more:output' }, destination: { accessPoint: 'reduce:input' }, shuffle: 'broadcast' });
      },
      'pipes[3].shuffle: reduce:input reads "one-to-one"',
    ],
    [
      'a path that is no pangu path',
      (d) => (d.pipes[0].source.filePattern = '/books'),
      'pipes[0].source.filePattern: must be a path such as',
    ],
    [
      'a destination with wildcards',
      (d) => (d.pipes[2].destination.filePattern = 'pangu://local/out/*'),
      'pipes[2].destination.filePattern: must be one directory',
    ],
    [
      'the root as destination',
      (d) => (d.pipes[2].destination.filePattern = 'pangu://local/'),
      'pipes[2].destination.filePattern: must name a directory below the root',
    ],
    [
      'a destination with ..',
      (d) => (d.pipes[2].destination.filePattern = 'pangu://local/a/../b'),
      'pipes[2].destination.filePattern: has an empty segment',
    ],
    [
      'a second directory',
      (d) => d.pipes.push({ source: { accessPoint: 'reduce:output' }, destination: { filePattern: 'pangu://local/two/' } }),
      'pipes[3].destination.filePattern: the output of reduce already goes to a directory, and it can go to only one',
    ],
    [
      'a side input without an input',
      (d) => (d.pipes[0].destination.accessPoint = 'map:inptu'),
      'pipes[0].destination.accessPoint: makes "inptu" a side input of map, which also needs a pipe to "map:input"',
    ],
    [
      'a task as side input',
      (d) => (d.pipes[1].destination.accessPoint = 'reduce:words'),
      'pipes[1].destination.accessPoint: must be "reduce:input"; only files can go to a side input',
    ],
    ['the same pipe twice', (d) => d.pipes.push(d.pipes[1]), 'pipes[3]: map already has a pipe to reduce'],
    [
      'a circle',
      (d) =>
        (d.pipes = [d.pipes[1], { source: { accessPoint: 'reduce:output' }, destination: { accessPoint: 'map:input' }, shuffle: 'hash' }]),
      'pipes: the tasks form a cycle',
    ],
    [
      'no document',
      (d) => {
        for (const key of Object.keys(d)) delete d[key];
      },
      'name: ',
    ],
  ])('refuses %s with its path', (_what, change, expected) => {
    const found = problems(change);
    expect(found.length).toBeGreaterThan(0);
    expect(
      found.some((problem) => problem.startsWith(expected)),
      found.join('\n'),
    ).toBe(true);
  });

  it('lets SQL read and write tables', () => {
    const parsed = parseJob({
      name: 'sums',
      tasks: { sum: { run: { sql: 'select city, sum(amount) from input group by city' } } },
      pipes: [
        { source: { filePattern: 'pangu://local/in/*.csv', format: 'csv' }, destination: { accessPoint: 'sum:input' } },
        { source: { accessPoint: 'sum:output' }, destination: { filePattern: 'pangu://local/out', format: 'parquet' } },
      ],
    });
    expect(parsed.ok && parsed.job.tasks.sum).toMatchObject({
      inputs: { input: { format: { kind: 'csv' } } },
      output: { kind: 'files', format: 'parquet' },
    });
  });

  it('refuses what is no object at all', () => {
    for (const document of [undefined, null, 7, 'job', []]) {
      const parsed = parseJob(document);
      expect(parsed.ok).toBe(false);
      expect(!parsed.ok && describeProblems(parsed.problems)).toContain('document');
    }
  });

  it('lists all problems at once', () => {
    const found = problems((document) => {
      document.priority = 99;
      document.tasks.map = { run: { module: 'x' }, instances: -1 } as never;
      document.pipes[1]!.shuffle = 'ring';
    });
    expect(found.map((problem) => problem.split(':')[0])).toEqual(
      expect.arrayContaining(['priority', 'tasks.map.run.module', 'tasks.map.instances', 'pipes[1].shuffle']),
    );
  });

  it('makes two tasks of a sort, with a range shuffle between them', () => {
    const parsed = parseJob({
      name: 'sort',
      tasks: { sort: { run: { operator: 'sort', options: { keys: [{ column: 2 }], descending: true } }, instances: 4 } },
      pipes: [
        { source: { filePattern: 'pangu://local/logs/**', format: { fixedBytes: 9 } }, destination: { accessPoint: 'sort:input' } },
        { source: { accessPoint: 'sort:output' }, destination: { filePattern: 'pangu://local/sorted' } },
      ],
    });
    const order = { keys: [{ column: 2, start: 0, numeric: false, descending: true }], separator: '\t', unique: false };
    const format = { kind: 'fixed', bytes: 9 };
    expect(parsed).toMatchObject({
      ok: true,
      job: {
        order: ['sort.parts', 'sort'],
        tasks: {
          'sort.parts': {
            program: { kind: 'sort', order, format },
            instances: 'auto',
            inputs: { input: { kind: 'files', format } },
            output: { kind: 'shuffle', to: 'sort', by: 'range' },
          },
          sort: {
            program: { kind: 'merge', order, format },
            instances: 4,
            inputs: { input: { kind: 'shuffle', from: ['sort.parts'] } },
            output: { kind: 'files', directory: 'pangu://local/sorted' },
          },
        },
      },
    });
  });

  it('refuses destinations that lie within one another', () => {
    const found = problems((document) => {
      document.tasks = { ...document.tasks, other: { run: { command: ['true'] } } } as never;
      document.pipes.push({ source: { accessPoint: 'other:output' }, destination: { filePattern: 'pangu://local/out/deeper' } });
    });
    expect(found).toEqual(['pipes[3].destination.filePattern: overlaps with the destination of pipes[2].destination.filePattern']);
  });
});

it('a document has up to 1,000 tasks, not counting their checks', () => {
  const model = (i: number) => [`m${i}`, { run: { sql: 'select 1 as id' }, checks: { unique: ['id'] }, output: { table: `t${i}` } }];
  const parse = (length: number) => parseJob({ name: 'models', tasks: Object.fromEntries(Array.from({ length }, (_, i) => model(i))) });
  expect(parse(1_000)).toHaveProperty('job.order.length', 2_000);
  expect(parse(1_001)).toHaveProperty('problems', [{ path: 'tasks', message: 'holds 1001 tasks; at most 1000 are allowed' }]);
});
