import { expect, test } from 'vitest';
import { parseJob } from '../../../../services/fuxi/core/document/document.ts';

// biome-ignore lint/suspicious/noExplicitAny: the tests put into the document what does not belong there.
type Anything = any;

const wordCount = (): Anything => ({
  name: 'wordcount',
  tasks: { map: { run: { module: 'wordcount.ts#map' } }, reduce: { run: { command: ['awk'] }, instances: 8 } },
  pipes: [
    { source: { filePattern: 'pangu://local/books/*.txt', format: 'lines' }, destination: { accessPoint: 'map:input' } },
    { source: { accessPoint: 'map:output' }, destination: { accessPoint: 'reduce:input' }, shuffle: 'hash' },
    { source: { accessPoint: 'reduce:output' }, destination: { filePattern: 'pangu://local/out/' } },
  ],
});

/** Mistakes that people make, and everything that they are told. */
test.each<[string, (document: Anything) => void, string[]]>([
  ['name with slash', (d) => (d.name = 'a/b'), ['name: must be 1 to 100 letters, digits, "_", "." or "-"']],
  ['name number', (d) => (d.name = 7), ['name: must be text: put it in quotes']],
  ['name empty', (d) => (d.name = ''), ['name: must be 1 to 100 letters, digits, "_", "." or "-"']],
  ['timeout number', (d) => (d.timeout = 30), ['timeout: must be text: put it in quotes']],
  ['timeout words', (d) => (d.timeout = '2 hours'), ['timeout: must be a time such as "90s", "30m", "12h" or "7d"']],
  ['timeout zero', (d) => (d.timeout = '0s'), ['timeout: must be a time such as "90s", "30m", "12h" or "7d"']],
  [
    'Tasks capital',
    (d) => {
      d.Tasks = d.tasks;
      delete d.tasks;
    },
    ['tasks: is missing; it must be an object', 'Tasks: is not a known field here; did you mean "tasks"?'],
  ],
  ['tasks list', (d) => (d.tasks = [{ run: { command: ['x'] } }]), ['tasks: must be an object, not a list']],
  ['tasks missing', (d) => delete d.tasks, ['tasks: is missing; it must be an object']],
  ['task null', (d) => (d.tasks.map = null), ['tasks.map: must be an object, not null']],
  ['task text', (d) => (d.tasks.map = 'cat'), ['tasks.map: must be an object, not text']],
  [
    'task name space',
    (d) => (d.tasks['my map'] = { run: { command: ['x'] } }),
    ['tasks.my map: a task name is 1 to 64 letters, digits, "_" or "-"'],
  ],
  [
    'task name dot',
    (d) => (d.tasks['a.b'] = { run: { command: ['x'] } }),
    ['tasks.a.b: a task name is 1 to 64 letters, digits, "_" or "-"'],
  ],
  [
    'gang too large',
    (d) => Object.assign(d.tasks.map, { gang: true, instances: 201 }),
    ['tasks.map.instances: is 201; at most 200 instances of a "gang" can start at once'],
  ],
  [
    'run text',
    (d) => (d.tasks.map.run = 'cat'),
    ['tasks.map.run: must be an object with "python", "typescript", "sql", "dbt", "command", "module" or "operator"'],
  ],
  [
    'run list',
    (d) => (d.tasks.map.run = ['cat']),
    ['tasks.map.run: must be an object with "python", "typescript", "sql", "dbt", "command", "module" or "operator"'],
  ],
  ['command text', (d) => (d.tasks.map.run = { command: 'cat -n' }), ['tasks.map.run.command: must be a list, not text']],
  ['command empty word', (d) => (d.tasks.map.run = { command: [''] }), ['tasks.map.run.command[0]: must not be empty']],
  ['command empty argument', (d) => (d.tasks.map.run = { command: ['paste', '-sd', ''] }), []],
  [
    'table of lines',
    (d) => (d.pipes[0].source.table = { header: true }),
    ['pipes[0].source.table: says how "csv" or "json" is read; add such a "format"'],
  ],
  [
    'table of two kinds',
    (d) => {
      d.tasks.map.run = { sql: 'from input' };
      d.pipes[0].source = { filePattern: 'pangu://local/a', format: 'csv', table: { delimiter: ';' } };
      d.pipes.push({ source: { filePattern: 'pangu://local/b', format: 'csv' }, destination: { accessPoint: 'map:input' } });
    },
    ['pipes[3].source.table: differs from that of another pipe; all files of an input are one table'],
  ],
  [
    'table delimiter word',
    (d) => {
      d.tasks.map.run = { sql: 'from input' };
      d.pipes[0].source = { filePattern: 'pangu://local/a', format: 'csv', table: { delimiter: 'comma' } };
    },
    ['pipes[0].source.table.delimiter: must be one character, such as ";", and no letter, digit, quote or backslash'],
  ],
  ['command null word', (d) => (d.tasks.map.run = { command: ['cat', null] }), ['tasks.map.run.command[1]: must be text, not null']],
  [
    'cmd',
    (d) => (d.tasks.map.run = { cmd: ['cat'] }),
    [
      'tasks.map.run.cmd: is not a known field here; did you mean "command"?',
      'tasks.map.run: must have exactly one of "python", "typescript", "sql", "dbt", "command", "module" or "operator"',
    ],
  ],
  [
    'command beside run',
    (d) => (d.tasks.map = { command: ['cat'] }),
    [
      'tasks.map.command: is not a known field here; did you mean "run.command"?',
      'tasks.map.run: must be an object with "python", "typescript", "sql", "dbt", "command", "module" or "operator"',
    ],
  ],
  ['package relative', (d) => (d.tasks.map.package = 'prog.tgz'), ['tasks.map.package: must be a path such as pangu://local/books/*.txt']],
  [
    'image of a module',
    (d) => Object.assign(d.tasks.map, { image: 'pangu://local/images/a.tar', network: false }),
    [
      'tasks.map.image: only a "command" or a function can run in an image',
      'tasks.map.network: only a "command" or a function can run without the network',
    ],
  ],
  [
    'image relative',
    (d) => (d.tasks.reduce.image = 'a.tar'),
    ['tasks.reduce.image: must be a name with a tag, such as python:3.12-slim, or a path such as pangu://local/images/a.tar'],
  ],
  ['instances text', (d) => (d.tasks.map.instances = '4'), ['tasks.map.instances: must be "auto" or a whole number from 1 to 100000']],
  ['instances half', (d) => (d.tasks.map.instances = 1.5), ['tasks.map.instances: must be "auto" or a whole number from 1 to 100000']],
  [
    'instances too many',
    (d) => (d.tasks.map.instances = 100_001),
    ['tasks.map.instances: must be "auto" or a whole number from 1 to 100000'],
  ],
  ['instances all', (d) => (d.tasks.map.instances = 'all'), ['tasks.map.instances: must be "auto" or a whole number from 1 to 100000']],
  [
    'memory text',
    (d) => (d.tasks.map.resources = { memoryMiB: '256' }),
    ['tasks.map.resources.memoryMiB: must be a number, without quotes'],
  ],
  ['memory small', (d) => (d.tasks.map.resources = { memoryMiB: 4 }), ['tasks.map.resources.memoryMiB: must be at least 16']],
  [
    'memory name',
    (d) => (d.tasks.map.resources = { memory: 256 }),
    ['tasks.map.resources.memory: is not a known field here; did you mean "memoryMiB"?'],
  ],
  ['virtual negative', (d) => (d.tasks.map.resources = { virtual: { gpu: -1 } }), ['tasks.map.resources.virtual.gpu: must be at least 0']],
  ['resources number', (d) => (d.tasks.map.resources = 2), ['tasks.map.resources: must be an object']],
  ['retry number', (d) => (d.tasks.map.retry = 3), ['tasks.map.retry: must be an object']],
  ['retry zero', (d) => (d.tasks.map.retry = { maxAttempts: 0 }), ['tasks.map.retry.maxAttempts: must be at least 1']],
  ['retries', (d) => (d.tasks.map.retries = 3), ['tasks.map.retries: is not a known field here; did you mean "retry.maxAttempts"?']],
  ['backup false', (d) => (d.tasks.map.backup = false), ['tasks.map.backup: must be an object, not true or false']],
  ['backup fraction', (d) => (d.tasks.map.backup = { afterFraction: 50 }), ['tasks.map.backup.afterFraction: must be at most 1']],
  ['backup slowdown', (d) => (d.tasks.map.backup = { slowdown: 1 }), ['tasks.map.backup.slowdown: must be at least 1.1']],
  ['priority high', (d) => (d.priority = 10), ['priority: must be at most 9']],
  ['priority word', (d) => (d.priority = 'high'), ['priority: must be a number, without quotes']],
  ['user empty', (d) => (d.user = ''), ['user: must not be empty']],
  ['pipes object', (d) => (d.pipes = { a: 1 }), ['pipes: must be a list, not an object']],
  ['pipe null', (d) => (d.pipes[0] = null), ['pipes[0]: must be an object, not null']],
  ['pipe text', (d) => (d.pipes[0] = 'map -> reduce'), ['pipes[0]: must be an object, not text']],
  [
    'pipe no source',
    (d) => delete d.pipes[0].source,
    ['pipes[0].source: must be { "filePattern", "format"? } or { "accessPoint": "<task>:output" }'],
  ],
  [
    'pipe no destination',
    (d) => delete d.pipes[0].destination,
    ['pipes[0].destination: must be { "filePattern", "overwrite"?, "format"? } or { "accessPoint": "<task>:input" }'],
  ],
  [
    'source text',
    (d) => (d.pipes[0].source = 'pangu://local/books'),
    ['pipes[0].source: must be { "filePattern", "format"? } or { "accessPoint": "<task>:output" }'],
  ],
  [
    'source both',
    (d) => (d.pipes[0].source.accessPoint = 'map:output'),
    ['pipes[0].source: must be { "filePattern", "format"? } or { "accessPoint": "<task>:output" }'],
  ],
  [
    'source file',
    (d) => (d.pipes[0].source = { file: 'pangu://local/a' }),
    ['pipes[0].source.filePattern: is missing; it must be text', 'pipes[0].source.file: is not a known field here'],
  ],
  ['task without a port', (d) => (d.pipes[1].source.accessPoint = 'map'), ['pipes[1].source.accessPoint: must be "<task>:output"']],
  [
    'point instead of a colon',
    (d) => (d.pipes[1].source.accessPoint = 'map.output'),
    ['pipes[1].source.accessPoint: must be "<task>:output"'],
  ],
  [
    'unknown format',
    (d) => (d.pipes[0].source.format = 'xml'),
    ['pipes[0].source.format: must be "lines", "file", "csv", "json", "parquet" or { "fixedBytes": n }'],
  ],
  [
    'records of zero bytes',
    (d) => (d.pipes[0].source.format = { fixedBytes: 0 }),
    ['pipes[0].source.format.fixedBytes: must be at least 1'],
  ],
  ['splitBytes text', (d) => (d.pipes[0].source.splitBytes = '64MiB'), ['pipes[0].source.splitBytes: must be a number, without quotes']],
  [
    'path of another store',
    (d) => (d.pipes[0].source.filePattern = 's3://bucket/x'),
    ['pipes[0].source.filePattern: must be a path such as pangu://local/books/*.txt, oss://bucket/books/*.txt or file:///data/*.txt'],
  ],
  [
    'two slashes instead of three',
    (d) => (d.pipes[0].source.filePattern = 'file://data/x'),
    ['pipes[0].source.filePattern: must be a path such as pangu://local/books/*.txt, oss://bucket/books/*.txt or file:///data/*.txt'],
  ],
  [
    'no slash after cluster',
    (d) => (d.pipes[0].source.filePattern = 'pangu://books'),
    ['pipes[0].source.filePattern: must be a path such as pangu://local/books/*.txt, oss://bucket/books/*.txt or file:///data/*.txt'],
  ],
  [
    'list of patterns',
    (d) => (d.pipes[0].source.filePattern = ['pangu://local/a']),
    ['pipes[0].source.filePattern: must be text, not a list'],
  ],
  ['overwrite in pipe', (d) => (d.pipes[2].overwrite = true), ['pipes[2].overwrite: is not a known field here']],
  [
    'files to files',
    (d) => (d.pipes[0].destination = { filePattern: 'pangu://local/x' }),
    ['pipes[0]: connects files to files; put a task between them, such as one with "operator": "copy"'],
  ],
  [
    'self loop',
    (d) => (d.pipes[1].destination.accessPoint = 'map:input'),
    ["pipes[1].destination.accessPoint: map:input already reads files; it can't read a shuffle too"],
  ],
  ['shuffle on files', (d) => (d.pipes[0].shuffle = 'hash'), ['pipes[0].shuffle: only a pipe between two tasks can shuffle']],
  ['shuffle true', (d) => (d.pipes[1].shuffle = true), ['pipes[1].shuffle: must be "hash", "range", "one-to-one" or "broadcast"']],
  [
    'overlapping outputs',
    (d) => {
      d.tasks.b = { run: { command: ['x'] } };
      d.pipes.push({ source: { accessPoint: 'b:output' }, destination: { filePattern: 'pangu://local/out/b' } });
    },
    ['pipes[3].destination.filePattern: overlaps with the destination of pipes[2].destination.filePattern'],
  ],
  [
    'two formats',
    (d) =>
      d.pipes.push({ source: { filePattern: 'pangu://local/b', format: { fixedBytes: 3 } }, destination: { accessPoint: 'map:input' } }),
    ['pipes[3].source.format: map:input already has another format; all files of an input must have the same'],
  ],
  [
    'sort unknown option',
    (d) => (d.tasks.map.run = { operator: 'sort', options: { reverse: true } }),
    [
      'tasks.map.run.options.reverse: is not a known field here',
      'tasks.map.run.operator: "sort" reads files and writes files; add a pipe from files to it, and one from it to a directory',
    ],
  ],
  [
    'unknown operator',
    (d) => (d.tasks.map.run = { operator: 'move' }),
    ['tasks.map.run.operator: there is no operator "move", only "sort" and "copy"'],
  ],
  [
    'copy with options and a format, to a task',
    (d) => {
      d.tasks.map.run = { operator: 'copy', options: { flat: true } };
      d.pipes[0].source.format = { fixedBytes: 3 };
    },
    [
      'tasks.map.run.options: "copy" has no options; leave them out',
      'pipes[0].source.format: "copy" copies files as they are; leave out "format"',
      'tasks.map.run.operator: "copy" reads files and writes files; add a pipe from files to it, and one from it to a directory',
    ],
  ],
  ['partitions zero', (d) => (d.pipes[2].destination.partitions = 0), ['pipes[2].destination.partitions: must be at least 1']],
  [
    'partitions of a table',
    (d) => {
      d.tasks.reduce.run = { sql: 'select 1' };
      Object.assign(d.pipes[2].destination, { partitions: 4, format: 'csv' });
    },
    ['pipes[2].destination.partitions: are files with a key and a value in each line; leave out "format"'],
  ],
  [
    'partitions of a sort',
    (d) => {
      d.tasks = { map: { run: { operator: 'sort' } } };
      d.pipes = [d.pipes[0], { source: { accessPoint: 'map:output' }, destination: { filePattern: 'pangu://local/out', partitions: 4 } }];
    },
    ['pipes[1].destination.partitions: can\'t divide the output of "sort", which has no keys; leave it out'],
  ],
  [
    'output outside Pangu',
    (d) => (d.pipes[2].destination.filePattern = 'file:///data/out'),
    [
      'pipes[2].destination.filePattern: only the operator "copy" writes to file://, where output can\'t appear all at once; write to pangu://, and copy it with another job',
    ],
  ],
])('%s', (_what, change, told) => {
  const document = wordCount();
  change(document);
  const parsed = parseJob(document);
  expect(parsed.ok ? [] : parsed.problems.map(({ path, message }) => `${path}: ${message}`)).toEqual(told);
});
