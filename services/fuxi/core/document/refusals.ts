/** Which features refuse each other, and why. `npm run docs` generates docs/reference/refusals.md from this table. */

import type { ReportProblem } from '../../../base/problems.ts';
import { DAY_MS, parseMs } from '../../../base/units.ts';
import { TABLE_FORMATS } from '../../../datasets/contract.ts';
import { isObjectPath, isOssPath } from '../../../datasets/core/object-path.ts';
import { isSharedDirectoryPath } from '../../../datasets/core/shared-path.ts';
import { hasPrivateDatabase } from '../kinds/duckdb.ts';
import { publishesSchema } from '../kinds/program-facts.ts';
import { TABLE_NAMES, type UsableDocument } from './document-schema.ts';
import {
  both,
  type Feature,
  feature,
  field,
  fields,
  fieldWhere,
  formats,
  INPUT,
  type InputFacts,
  no,
  outputFields,
  type PipeFacts,
  PROGRAM,
  paths,
  TASK,
  type TaskFacts,
} from './features.ts';
import { NO_TABLE_OUTPUT, outputModeOf, type Task } from './job.ts';

/** In `why`, `<task>`, `<cursor>`, `<format>` and `<operator>` stand for their names. */
export type Refusal<Facts> = [refused: Feature<Facts>[], together: Feature<Facts>, why: string];

/** The facts about a task that gets rows from a cursor. */
interface CursorFacts {
  task: Task;
  cursor: string;
  mayRepeat: boolean;
}

interface FactsOf {
  job: { fields: UsableDocument };
  task: TaskFacts;
  input: InputFacts;
  source: PipeFacts;
  destination: PipeFacts;
  cursor: CursorFacts;
}

const FILES_NEED_PROCESS = 'are for functions and commands, which open them; to read or write a table, use "path"';
const PARTITION_OF_PATH = 'is for a "table"; for files, put the value into the "path"';
const LATE_CONNECTION = 'can\'t use this connection in a task with "when"';
const TABLE_CHECKS = ['unique', 'notNull', 'acceptedValues', 'references', 'rowsMin', 'rowsMax'];
/** Each poll lists the inputs of every watched day. */
const WATCHED_DAYS_MAX = 62;
const DATABASE = feature('a private database', ({ program }) => hasPrivateDatabase(program));
const SCHEMA = feature('a schema as output', ({ program }) => publishesSchema(program));
const PIPED = feature('a pipe from it', ({ document, task }) =>
  document.pipes.some((pipe) => pipe && 'accessPoint' in pipe.source && pipe.source.accessPoint === `${task.name}:output`),
);
const ANY_CURSOR = feature<CursorFacts>('`since` or `cursor`', () => true);

// biome-ignore format: one line for each rule
export const REFUSALS: { [Scope in keyof FactsOf]: Refusal<FactsOf[Scope]>[] } = {
  job: [
    [fields('trial'), feature('a pipeline', ({ fields }) => fields.pipeline ?? fields.partOf), 'is not for pipelines, whose steps read what the earlier ones have published'],
    [fields('trial'), field('promotes'), 'must be left out of a document with "promotes"'],
    [fields('readsTrials'), no(field('trial')), 'is for a trial, which can then not be promoted'],
    [fields('rebuild'), fieldWhere('keepReplaced', (time) => parseMs(`${time}`) === 0), 'can\'t be combined with a "keepReplaced" of 0, because a rebuild must allow an undo'],
    [fields('renamedFrom'), field('pipeline'), 'is not for pipelines; keep the old name in "config.name"'],
    [fields('appendsOnce'), no(field('partOf')), 'is for the steps of a pipeline'],
    [fields('project'), no(field('programs')), 'is sent by "feitian job submit"; other clients put their programs into "files" or a "package"'],
    [fields('schedule.onChange'), field('schedule.cron'), 'can\'t be combined with "cron"; to wait for input at certain times, use "after"'],
    [[fieldWhere('schedule.overlap', (overlap) => overlap !== 'wait')], field('schedule.onChange'), 'must be "wait" with "onChange", so that no change is lost'],
    [[fieldWhere('schedule.catchUp', (time) => parseMs(`${time}`)! > WATCHED_DAYS_MAX * DAY_MS)], field('schedule.onChange'), `must be at most ${WATCHED_DAYS_MAX}d with "onChange"`],
  ],
  task: [
    [fields('imageLogin'), no(TASK.registry), 'is for an "image" in a registry'],
    [[TASK.functionUrl], field('image'), 'must name a file of the project or of a "package", because it runs in an image'],
    [fields('image'), no(PROGRAM.process), 'only a "command" or a function can run in an image'],
    [[TASK.offline], no(PROGRAM.process), 'only a "command" or a function can run without the network'],
    [fields('run.stdin', 'run.stdout'), no(field('run.command')), 'is for a "command"'],
    [fields('env', 'secrets', 'bind', 'requirements'), no(PROGRAM.userCode), 'is for functions, commands and modules'],
    [[TASK.packageList], TASK.typescript, 'lists Python packages; TypeScript takes its libraries from package.json'],
    [fields('forEach', 'inputs'), PROGRAM.ofRecords, 'is for functions, commands and SQL'],
    [fields('grace'), no(PROGRAM.process), 'is for functions and commands'],
    [fields('cache'), PROGRAM.uncached, 'is not for this operator, which always runs'],
    [fields('types'), both(no(PROGRAM.reader), no(field('inputs'))), 'is for programs that read tables'],
    [[both(field('checks'), no(SCHEMA)), field('result'), TASK.export], no(PROGRAM.writer), `needs rows, but <task> ${NO_TABLE_OUTPUT}`],

    [fields('input.tables'), field('run'), 'is for a mirror, which has no "run"; let a later task read its copies'],
    [fields('output.schema'), both(field('run'), no(DATABASE)), 'must be the only output of a mirror, a dbt project, or a "command" that writes to FEITIAN_DUCKDB'],
    [[{ ...TASK.input, path: 'input' }, ...fields('run.stdin', 'run.stdout', 'forEach', 'batches', 'gang', 'mayFail', 'backup.enabled'), TASK.severalInstances], DATABASE, 'is not for a task with a private database, which runs once and goes on from its own tables'],
    [[{ ...no(field('output.schema')), path: 'output' }], both(field('run.dbt'), field('output')), 'must be like { "schema": "shop" }, or be left out; a later task can export the tables'],
    [outputFields('connection', 'key', 'append', 'newColumns', 'partition', 'format', 'overwrite', 'parts'), DATABASE, 'is not for a "schema", whose tables the program decides on'],
    [[PIPED], DATABASE, "can't be the source of a pipe; its output is its tables"],
    [fields(...TABLE_CHECKS.map((name) => `checks.${name}`), ...TABLE_CHECKS.map((name) => `checks.warn.${name}`)), DATABASE, 'needs a single table; write "sql" that names the tables, or a test of dbt'],
    [[{ ...DATABASE, path: 'run' }], TASK.inPipeline, "can't have a private database in a pipeline; make it a job of its own, and name that in \"after\""],
    [[{ ...field('run.dbt'), path: 'run' }], feature('`onChange: true`', ({ document }) => document.schedule?.onChange === true), 'has sources that only its run shows; list them in "schedule.onChange"'],
    [[{ ...no(field('input.tables')), path: 'input' }], PROGRAM.mirror, 'must be like { "connection": "shop", "tables": "public.*" }, because the output is a "schema"'],
    [[{ ...no(field('output.schema')), path: 'output' }], PROGRAM.mirror, 'must be like { "schema": "shop" }, because the input has "tables"'],
    [fields('input.since', 'input.overlap', 'input.partition', 'input.format', 'input.options'), PROGRAM.mirror, 'is not for a mirror, which finds the changes and types by itself'],
    [outputFields('connection', 'key', 'append', 'newColumns', 'partition', 'format', 'overwrite', 'parts'), PROGRAM.mirror, 'is not for a mirror, whose copies follow their sources'],
    [[TASK.instances, ...fields('gang', 'mayFail', 'backup.enabled')], PROGRAM.mirror, 'is not for a mirror, whose instances share one snapshot; "atOnce" limits them'],
    [fields(...TABLE_CHECKS.map((name) => `checks.${name}`), ...TABLE_CHECKS.map((name) => `checks.warn.${name}`)), PROGRAM.mirror, 'needs a single table; for a mirror, write "sql" that names its copies'],
    [[{ ...PROGRAM.mirror, path: 'input' }], TASK.inPipeline, "can't be a mirror in a pipeline; make it a job of its own, and name that in \"after\""],

    [fields('batches'), no(PROGRAM.batchReader), 'is for functions, and for commands with "stdin"'],
    [[TASK.batchSize], both(field('run.command'), no(field('input.files'))), 'must be true, since a command reads its part as a stream'],
    [fields('batches'), field('forEach'), 'can\'t be combined with "forEach", where each instance gets the whole input'],
    [fields('batches'), both(field('input.files'), TASK.undivided), 'divides files by time, so leave out "instances" and "gang"; "atOnce" limits the containers'],
    [[field('batches'), both(field('run.stdin'), field('run.command'))], no(TASK.input), 'needs an "input"'],
    [[TASK.instances], field('forEach'), 'follows from "forEach"; leave it out, or use "atOnce"'],
    [fields('forEach'), TASK.shuffleIn, "can't be combined with a shuffle as the input"],
    [fields('atOnce', 'mayFail'), field('gang'), 'can\'t be combined with "gang", whose instances run and fail together'],
    [fields('mayFail'), field('run.operator'), 'would leave out records of an operator'],
    [fields('mayFail'), TASK.shuffleOut, "can't be combined with a shuffle, whose readers need every instance"],
    [[TASK.failures], both(field('input.files'), both(no(field('batches')), no(field('forEach')))), 'needs "batches" to leave out single files'],

    [fields('cache.by'), both(no(PROGRAM.function), no(PROGRAM.sql)), 'is for functions and SQL; use "cache: true"'],
    [fields('cache.version', 'cache.callsMax'), PROGRAM.sql, 'is for functions'],
    [[TASK.instances, TASK.failures, ...fields('forEach', 'gang')], both(field('cache.by'), PROGRAM.sql), 'can\'t be combined with "cache.by", which needs one query for all rows'],
    [fields('cache.by'), both(PROGRAM.sql, TASK.shuffleIn), "can't be combined with a shuffle as the input"],
    [fields('cache.by'), both(PROGRAM.function, no(field('batches'))), 'needs "batches"'],
    [fields('cache.by'), both(field('batches'), TASK.undivided), 'lets Feitian choose the instances, so leave out "instances" and "gang"; "atOnce" limits the containers'],
    [fields('cache.by'), both(field('batches'), no(TASK.table)), 'needs a table as the "input"; with "files", "cache: true" skips each unchanged file'],
    [fields('cache.by'), field('output.files'), 'is for a function that gives a table, and not "files"'],
    [fields('cache.by'), TASK.shuffleOut, "can't be combined with a shuffle as the output"],

    [fields('cursor'), no(PROGRAM.function), 'is for functions; for a database, use "since" in the "input"'],
    [fields('forEach', 'batches', 'gang', 'cache', 'when'), field('cursor'), 'can\'t be combined with "cursor", which needs one call in each run'],
    [[TASK.severalInstances], field('cursor'), 'must be 1 with "cursor"'],
    [fields('inputs.cursor'), field('cursor'), 'has the name of the argument for the cursor; rename it'],

    [fields('checks', 'result', 'cache'), field('when'), 'can\'t be used with "when", because the task runs after publishing or instead of it'],
    [fields('when'), TASK.publishes, '<task> runs too late to publish an output'],
    [[TASK.export], field('when'), LATE_CONNECTION],
    [[PROGRAM.copy], TASK.inTrial, "writes its files at once, so it can't be part of a trial"],
    [fields('bind.database'), TASK.inTrial, 'would let a trial write to the database; read it through a connection instead'],

    [[TASK.load], no(PROGRAM.writer), `is a table, but <task> ${NO_TABLE_OUTPUT}`],
    [outputFields('format'), field('output.table'), 'is for a "path"'],
    [outputFields('overwrite'), TASK.load, 'is for a "path"; a table is replaced, unless it has "key" or "append"'],
    [outputFields('parts'), TASK.load, 'is for a "path"; a table is always written in parts'],
    [outputFields('partition'), field('output.path'), PARTITION_OF_PATH],
    [fields('output.key', 'output.append', 'output.newColumns'), field('output.path'), 'is for a "table"'],
    [fields('output.path', 'output.files', 'output.schema', 'output.connection', 'output.key', 'output.append', 'output.partition'), field('output.replaceColumns'), 'can\'t be combined with "replaceColumns", which is for a whole SQL table'],
    [fields('output.append'), field('output.key'), 'can\'t be combined with "key", which adds the rows with new keys anyway'],
    [fields('output.append'), TASK.inOlderPipeline, 'needs a newer feitian/pipeline, which appends only once in a run; upgrade it, and deploy again'],
    [fields('output.append'), both(TASK.inPipeline, TASK.export), 'is not for the exports of a pipeline, which a repair could repeat; use "key"'],
    [outputFields('files', 'overwrite', 'parts', 'partition'), TASK.export, 'is not for a "connection"'],
    [outputFields('files'), no(PROGRAM.process), FILES_NEED_PROCESS],
    [outputFields('format', 'parts', 'key', 'append', 'newColumns', 'partition'), field('output.files'), 'is not for "files", which are published as they are'],
    [outputFields('at'), TASK.manyCalls, 'is not for "batches" or the format "file", whose calls would overwrite each other; write to "out" or FEITIAN_OUT'],
  ],
  input: [
    [[INPUT.files], no(PROGRAM.process), FILES_NEED_PROCESS],
    [[both(INPUT.main, field('files'))], no(PROGRAM.reader), 'is a table of files; give the command "stdin": "csv" or "json", or name the files in "inputs" to get a directory'],
    [fields('partition', 'format', 'options'), INPUT.files, 'is not for "files", which the program gets as they are'],
    [[...fields('partition', 'at'), INPUT.records], INPUT.treeTable, 'is not for a query, which reads these files as a table'],
    [fields('at'), INPUT.main, 'is for the "files" among "inputs", which a program gets whole'],
    [fields('format', 'options'), INPUT.sqlTable, 'is for a "path"'],
    [fields('partition'), field('path'), PARTITION_OF_PATH],
    [[INPUT.records], INPUT.named, 'must be that of a table; for other files, write { "files": … }'],
    [fields('since', 'overlap'), INPUT.bucket, 'is for a database; objects are compared by their versions'],
    [fields('partition', 'format', 'options'), INPUT.database, 'is not for a database; to choose rows or types, write a "query"'],
    [fields('except', 'types', 'invalid'), no(field('tables')), 'needs "tables"'],
    [fields('tables'), INPUT.named, 'is for the "input" of a mirror'],
    [fields('overlap'), both(INPUT.database, no(field('since'))), 'needs "since"'],
    [[INPUT.database], INPUT.late, LATE_CONNECTION],
  ],
  source: [
    [paths('objects', isObjectPath), PROGRAM.copy, '"copy" does not read objects; any S3 client does'],
    [formats('fixed', 'file'), PROGRAM.sql, `SQL reads "lines", ${TABLE_NAMES.join(', ')}`],
    [formats('fixed', ...TABLE_FORMATS), PROGRAM.copy, '"copy" copies files as they are; leave out "format"'],
    [formats('file'), both(PROGRAM.operator, no(PROGRAM.copy)), '"sort" reads "lines" or { "fixedBytes": n }'],
    [formats(...TABLE_FORMATS), both(no(PROGRAM.sql), no(PROGRAM.copy)), 'only SQL, functions and commands with "stdin" read "<format>"; other programs get the text with "lines"'],
  ],
  destination: [
    [fields('format'), PROGRAM.ownBytes, 'only SQL, functions and commands with "stdout" write "<format>"; other programs write their own bytes'],
    [[{ ...no(field('format')), path: 'format' }], PROGRAM.tableWriter, `is missing; it must be one of ${TABLE_NAMES.join(', ')}`],
    [fields('partitions'), field('format'), 'are files with a key and a value in each line; leave out "format"'],
    [fields('partitions'), PROGRAM.operator, 'can\'t divide the output of "<operator>", which has no keys; leave it out'],
    [paths('`file://`', isSharedDirectoryPath), no(PROGRAM.copy), 'only the operator "copy" writes to file://, where output can\'t appear all at once; write to pangu://, and copy it with another job'],
    [paths('objects', isOssPath), PROGRAM.copy, '"copy" does not write objects; any S3 client does'],
  ],
  cursor: [
    [[feature('`mayFail`', ({ task }) => task.mayFail, 'mayFail')], ANY_CURSOR, 'would leave out rows that <cursor> never reads again'],
    [[feature('an `output` without `key` or `append`', ({ task }) => outputModeOf(task) === 'replace', 'output')], ANY_CURSOR, 'would be replaced by only the new rows, because of <cursor>; make it a table with a "key", or compute it in another job from such a table'],
    [[feature('`output.append`', ({ task }) => outputModeOf(task) === 'append', 'output.append')], feature('`since`, an export or several tables', ({ mayRepeat }) => mayRepeat), 'would repeat the rows that <cursor> reads again; use "key" instead'],
  ],
};

/** @param at the path of the job, task or input in the document */
export function refuseCombinations<Scope extends keyof FactsOf>(
  scope: Scope,
  facts: FactsOf[Scope],
  at: string,
  refuse: ReportProblem,
): void {
  const { task, cursor, format, program } = facts as Partial<CursorFacts & PipeFacts>;
  const names: Record<string, string | undefined> = { task: task?.name, cursor, format, operator: program?.kind };
  for (const [refused, together, why] of REFUSALS[scope])
    for (const { path } of together.has(facts) ? refused.filter(({ has }) => has(facts)) : [])
      refuse(
        [at, path].filter(Boolean).join('.'),
        why.replace(/<(\w+)>/g, (_, name) => names[name]!),
      );
}
