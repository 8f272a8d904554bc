import { hash } from 'node:crypto';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { batchOf, type Code, enumOf, factorOf, labelsOf, offsetOf, typeOf } from './model.ts';
import { type JobShape, MONTH_DAYS, STEADY_ID } from './scenario.ts';

export const CONNECTION = 'shop';
export const PIPELINE_QUEUE = 'month';

const STARTED_AT = new Date();
/** The schedules must not start a run during the test. */
const HOUR = (STARTED_AT.getUTCHours() + 12) % 24;

/** The month is recent, because a repair checks every period up to today. */
export const dateOf = (day: number) => new Date(Number(STARTED_AT) - (MONTH_DAYS + 2 - day) * 86_400_000).toISOString().slice(0, 10);

export const scheduledTime = (date: string) => `${date}T${String(HOUR).padStart(2, '0')}:00`;

export interface JobDefinition {
  /** Names its SQL table, its schema in Postgres and its directory. */
  id: string;
  shape: JobShape;
  code: Code;
  upstream?: JobDefinition;
}

export const nameOf = ({ id, code }: JobDefinition) => `${id}_${code.jobName ? 'b' : 'a'}`;
/** The name of the source table's column with the values. */
export const valueColumnOf = ({ migration }: Code) => (migration ? 'amount' : 'v');
export const taskOf = ({ code }: JobDefinition) => (code.taskName ? 'convert' : 'copy');

export function documentOf(job: JobDefinition) {
  const [document, { pipeline }] = [plainDocumentOf(job), job.shape];
  if (!pipeline) return document;
  const { tasks, cleared, files, ...fields } = document;
  const text = JSON.stringify({ steps: Object.entries(tasks), cleared, pipeline });
  return {
    ...fields,
    files: { ...files, 'steps.json': text },
    pipeline: { workflow: 'month', taskQueue: PIPELINE_QUEUE, version: hash('sha256', text) },
    tasks: {},
  };
}

function plainDocumentOf(job: JobDefinition) {
  const { id, shape, code, upstream } = job;
  // With `after`, parameters of the same name must be equal.
  const factor = `factor_${id}`;
  const labels = labelsOf(code);
  const select = [
    `* replace ((v * {${factor}} + ${offsetOf(code)})::${typeOf(code)} as v)`,
    ...(code.column ? [] : ['id + 1 as w']),
    ...(shape.hasEnum ? [`if(id % 2 = 0, '${labels[0]}', '${labels[1]}')::${enumOf(labels)} as label`] : []),
    ...(shape.mode === 'append' ? [`'${batchOf('{date}', code, `{${factor}}`)}' as batch`] : []),
  ];
  const mode = { replace: {}, partition: { partition: { day: '{date}' } }, key: { key: ['id'] }, append: { append: true } }[shape.mode];
  const [output, second] = shape.sides.map((side) => ({
    ...(side === 'inside' ? { table: id } : { connection: CONNECTION, table: `${id}.target` }),
    ...mode,
    ...(shape.replacesColumns && side === 'inside' && { replaceColumns: true }),
    ...(code.newColumns && { newColumns: 'add' }),
  }));
  const { from, ...input } = inputOf(job);
  // In other modes the check would read the job's own table, and the model does not know the conflicts that follow.
  const warn = { ...(shape.mode === 'replace' && { references: { id: `${taskOf(job)}.id` } }), sql: 'select 1' };
  const checks = (shape.hasChecks || shape.hasWarning) && {
    checks: { ...(shape.hasChecks && { notNull: ['v'] }), ...(shape.hasWarning && { warn }) },
  };
  const sql = `select ${select.join(', ')} from (${from})`;
  const files = {
    ...(shape.hasFunction && { 'changes.mjs': CHANGES }),
    ...(shape.hasCacheKey && { 'same.mjs': SAME }),
    ...(shape.hasDatabase && { 'load.cjs': LOAD }),
    ...(shape.isModel && { [`models/${taskOf(job)}.sql`]: sql }),
  };
  return {
    name: nameOf(job),
    ...(shape.isRenamed && { renamedFrom: `first_${nameOf(job)}` }),
    ...(shape.isModel && { models: 'models' }),
    timezone: 'UTC',
    schedule: { cron: `0 ${HOUR} * * *` },
    cleared: code.cleared,
    parameters: { [factor]: String(factorOf(code)) },
    ...(shape.hasAfter && { after: { jobs: [nameOf(upstream!)], timeout: '10s' } }),
    ...(Object.keys(files).length > 0 && { files }),
    tasks: {
      ...(shape.hasFunction && { changes: { run: { typescript: 'changes.mjs#changes' }, inputs: { source: viewOf(id) }, cursor: true } }),
      ...(shape.hasMirror && {
        mirror: { input: { connection: CONNECTION, tables: [`${id}.source`, `${id}.shown`] }, output: { schema: id } },
      }),
      ...(shape.hasScript && { script: scriptOf(job) }),
      ...(shape.hasDatabase && {
        load: {
          run: { command: [process.execPath, 'load.cjs'] },
          inputs: { day: { files: `/${id}/{date}.csv`, at: 'day.csv' } },
          output: { schema: id },
        },
      }),
      ...(shape.hasCacheKey && {
        keyed: {
          run: { typescript: 'same.mjs#same' },
          input: `/${id}/{date}.csv`,
          batches: 3,
          cache: { by: ['id'] },
          env: { CALLS: callLogOf(job), JOB: nameOf(job) },
        },
      }),
      [taskOf(job)]: {
        ...input,
        ...checks,
        ...(shape.hasQueryKey && { cache: { by: ['id'] } }),
        ...(shape.isModel ? { output: second ? [output, second] : output } : { run: { sql }, output }),
      },
      ...(shape.exportsIds && {
        ids: { run: { sql: `select id from "${taskOf(job)}"` }, output: { connection: CONNECTION, table: `${id}.ids`, key: ['id'] } },
      }),
      ...(second && !shape.isModel && { send: { run: { sql: `from "${taskOf(job)}"` }, output: second } }),
    },
  };
}

const CHECK_RATE = '[ "$FEITIAN_EACH_RATE" = 1.10 ]';

/** It gives rows only if its number arrives as it is written. */
const scriptOf = ({ id, shape: { writesFiles } }: JobDefinition) => ({
  run: writesFiles
    ? { command: ['sh', '-ec', `${CHECK_RATE}; cp data/day.csv "$FEITIAN_OUT"`] }
    : { command: ['sh', '-ec', `${CHECK_RATE}; cat data/day.csv`], stdout: 'csv' },
  ...(writesFiles && { output: { files: `/${id}-written/{date}` } }),
  inputs: { day: { files: `/${id}/{date}.csv`, at: 'data/day.csv' } },
  forEach: '{"rate": [1.10]}',
  cache: true,
});

export const callLogOf = ({ id }: JobDefinition) => join(tmpdir(), `feitian-calls-${id}`);

/** It logs each row with all else that it could see. */
const SAME = `import { appendFileSync } from 'node:fs';
const seen = Object.entries(process.env).filter(([name]) => /^JOB$|FACTOR/.test(name)).sort();
export function same(rows) {
  appendFileSync(process.env.CALLS, rows.map(({ id, v }) => [...seen, id, v].join(' ') + '\\n').join(''));
  return rows;
}`;

/** Its cursor is the rows that it has seen. It always repeats one, so that its table has columns. */
const CHANGES = `export const changes = ({ source, cursor }) => ({
  rows: source.filter((row) => row.id === ${STEADY_ID} || !cursor?.includes(JSON.stringify(row))),
  cursor: JSON.stringify(source),
});`;

/** It keeps its table from run to run, and replaces the rows. */
const LOAD = `const { DuckDBInstance } = require(${JSON.stringify(createRequire(import.meta.url).resolve('@duckdb/node-api'))});
DuckDBInstance.create(process.env.FEITIAN_DUCKDB).then(async (database) => (await database.connect()).run(\`
  create table if not exists day (id int primary key, v int);
  delete from day;
  insert into day select id, v from 'day.csv';
  create or replace view shown as from day\`));`;

const viewOf = (id: string) => ({ connection: CONNECTION, table: `${id}.shown` });

function inputOf({ id, code, shape, upstream }: JobDefinition) {
  const { reads, hasScript, writesFiles, hasFunction, hasMirror, hasCacheKey, hasDatabase } = shape;
  // Only the table is read by its changes, so the values come from there.
  if (hasMirror)
    return {
      from: `select shown.* exclude (updated_at) replace (source.${valueColumnOf(code)} as v) from ${id}.shown join ${id}.source using (id)`,
    };
  if (hasFunction) return { from: 'select columns(* exclude (updated_at))::int from "changes"' };
  if (hasScript && writesFiles) return { input: { files: 'script/*.csv' }, from: 'select id::int as id, v::int as v from input' };
  if (hasScript) return { from: 'select id::int as id, v::int as v from script' };
  if (hasCacheKey) return { from: 'select id::int as id, v::int as v from keyed' };
  if (hasDatabase) return { from: `from ${id}.shown` };
  if (reads === 'files') return { from: `select id::int as id, v::int as v from '/${id}/{date}.csv'` };
  const day = upstream?.shape.mode === 'partition' ? "where day = '{date}'" : '';
  if (upstream) return { from: `select id, sum(v)::int as v from ${upstream.id} ${day} group by id` };
  const input = { ...viewOf(id), ...(reads === 'changes' && { since: 'updated_at' }) };
  return { input, from: 'select * exclude (updated_at) from input' };
}
