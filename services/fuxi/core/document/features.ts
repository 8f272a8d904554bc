/** The terms in which refusals.ts is written. A *feature* is something that a job, a task or an input can have. */

import { TABLE_FORMATS, type TableFormat } from '../../../datasets/contract.ts';
import { isOperator, outputsOf, type Program } from '../../contract.ts';
import { isInRegistry } from '../images/reference.ts';
import { publishesSchema, readsTables, writesTable } from '../kinds/program-facts.ts';
import type { TaskSpec, UsableDocument } from './document-schema.ts';
import { givesOnlyTables, isDivided, type OneDestination, publishedOutput, type Task, takesOnlyTables } from './job.ts';
import { isStored } from './task-fields.ts';
import { hasOwnProcess, runsUserCode } from './task-options.ts';

export interface Feature<Facts> {
  /** Markdown, for the reference. */
  label: string;
  has(facts: Facts): unknown;
  /** Where a refusal points, below the job, task or input. */
  path?: string | undefined;
}

export interface TaskFacts<Fields = TaskSpec> {
  /** The fields of the task or input, as the document has them. */
  fields: Fields;
  document: UsableDocument;
  /** The program that `run` names. That of `task` may have been rewritten. */
  program: Program;
  task: Task;
}

type Field = Feature<{ fields: object }>;

export const feature = <Facts = TaskFacts>(label: string, has: (facts: Facts) => unknown, path?: string): Feature<Facts> => ({
  label,
  has,
  path,
});

export function fieldWhere(path: string, test: (value: unknown) => boolean): Field {
  const names = path.split('.');
  const inner = (value: unknown, name: string): unknown =>
    typeof value === 'object' ? (value as Record<string, unknown>)[name] : undefined;
  return feature(`\`${path}\``, ({ fields }) => test(names.reduce(inner, fields)), path);
}

export const field = (path: string): Field => fieldWhere(path, (value) => value !== undefined && value !== false);
export const fields = (...paths: string[]): Field[] => paths.map(field);
/** These count even if they are `false`. */
export const outputFields = (...names: string[]): Field[] =>
  names.map((name) => fieldWhere(`output.${name}`, (value) => value !== undefined));

export const no = <Facts>({ label, has }: Feature<Facts>): Feature<Facts> => feature(`no ${label}`, (facts) => !has(facts));
export const both = <A, B>(a: Feature<A>, b: Feature<B>): Feature<A & B> =>
  feature(`${a.label} and ${b.label}`, (facts) => a.has(facts) && b.has(facts), a.path);

const programs = (label: string, test: (program: Program) => boolean, path?: string): Feature<{ program: Program }> =>
  feature(label, ({ program }) => test(program), path);

export const PROGRAM = {
  function: programs('function', (program) => program.kind === 'function'),
  process: programs('function or command', hasOwnProcess),
  userCode: programs('function, command or module', runsUserCode),
  reader: programs('program that reads tables', readsTables),
  writer: programs('program that gives a table', writesTable),
  batchReader: programs('function or `run.stdin`', takesOnlyTables),
  tableWriter: programs('function or `run.stdout`', givesOnlyTables),
  ownBytes: programs('a program that gives no table', (program) => !writesTable(program) && program.kind !== 'query'),
  sql: programs('SQL', ({ kind }) => kind === 'sql'),
  operator: programs('an operator', isOperator),
  ofRecords: programs('a module or an operator', (program) => program.kind === 'module' || isOperator(program)),
  uncached: programs('an operator other than `sort`', (program) => isOperator(program) && program.kind !== 'sort'),
  mirror: programs('a mirror', (program) => program.kind === 'mirror'),
  copy: programs('operator `copy`', (program) => program.kind === 'copy', 'run'),
};

export const TASK = {
  typescript: feature('TypeScript', ({ fields: { run } }) => run?.module ?? run?.typescript),
  functionUrl: feature('a function by URL', ({ fields: { run } }) => (run?.python ?? run?.typescript)?.includes('://'), 'run'),
  packageList: feature('a list of `requirements`', ({ fields }) => Array.isArray(fields.requirements), 'requirements'),
  registry: feature('`image` in a registry', ({ fields }) => isInRegistry(fields.image)),
  offline: feature('`network: false`', ({ fields }) => !fields.network, 'network'),
  instances: feature('a number of `instances`', ({ fields }) => fields.instances !== 'auto', 'instances'),
  severalInstances: feature('several `instances`', ({ fields }) => Number(fields.instances) > 1, 'instances'),
  batchSize: feature('a number of `batches`', ({ fields }) => typeof fields.batches === 'number', 'batches'),
  undivided: feature('`instances` or `gang`', ({ task }) => !isDivided(task)),
  failures: feature('`mayFail`', ({ task }) => task.mayFail, 'mayFail'),
  input: feature('input', ({ task }) => task.inputs.input),
  table: feature('table as `input`', ({ task }) => task.inputs.input?.kind === 'table'),
  manyCalls: feature(
    '`batches` or the format `file`',
    ({ task: { isBatched, inputs } }) => isBatched || (inputs.input?.kind === 'files' && inputs.input.format.kind === 'file'),
  ),
  shuffleIn: feature('a shuffle as input', ({ task }) => task.inputs.input?.kind === 'shuffle'),
  shuffleOut: feature('a shuffle as output', ({ task }) => outputsOf<OneDestination>(task.output).some(({ kind }) => kind === 'shuffle')),
  publishes: feature('an output', ({ task }) => task.load ?? publishedOutput(task) ?? publishesSchema(task.program)),
  load: feature('a SQL table as `output`', ({ task }) => task.load, 'output'),
  export: { ...field('output.connection'), path: 'output' },
  inTrial: feature('a trial', ({ document, task }) => document.trial && !task.when),
  inOlderPipeline: feature('a pipeline from an older SDK', ({ document }) => document.partOf && !document.appendsOnce),
  inPipeline: feature('a pipeline', ({ document }) => document.partOf),
};

/** The files at one end of a pipe, or of a short form with a `path`. */
export interface PipeFacts {
  program: Program;
  fields: { filePattern: string };
  format: string | undefined;
}

export const isTableFormat = (name: string): name is TableFormat => (TABLE_FORMATS as readonly string[]).includes(name);

export const formats = (...names: string[]): Feature<PipeFacts>[] =>
  names.map((name) => feature(`\`${name}\``, ({ format }) => format === name, 'format'));

export const paths = (label: string, test: (path: string) => boolean): Feature<PipeFacts>[] => [
  feature(label, ({ fields }) => test(fields.filePattern), 'filePattern'),
];

export type InputFacts = TaskFacts<Extract<TaskSpec['input'], object>> & { port: string };

const isTreeTable = ({ fields: { files, connection }, program }: InputFacts): boolean =>
  files !== undefined && program.kind === 'sql' && !connection && !isStored(files);

export const INPUT = {
  main: feature<InputFacts>('`input`', ({ port }) => port === 'input'),
  named: feature<InputFacts>('`inputs`', ({ port }) => port !== 'input'),
  database: feature<InputFacts>('a database', ({ fields }) => fields.connection && (fields.table ?? fields.query)),
  bucket: feature<InputFacts>('a bucket', ({ fields }) => fields.connection && (fields.path ?? fields.files)),
  sqlTable: feature<InputFacts>('a SQL table', ({ fields }) => !fields.connection && fields.table),
  files: feature<InputFacts>('`files` as they are', (facts) => facts.fields.files !== undefined && !isTreeTable(facts), 'files'),
  treeTable: feature<InputFacts>("a query on a task's `files`", isTreeTable),
  records: feature<InputFacts>(
    'the formats `lines` and `file`',
    ({ fields }) => fields.format === 'lines' || fields.format === 'file',
    'format',
  ),
  late: feature<InputFacts>('`when`', ({ task }) => task.when),
};
