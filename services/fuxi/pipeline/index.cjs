/**
 * The run-time part of `feitian/pipeline` (see index.d.ts). It is plain JavaScript, because Temporal's bundler compiles no TypeScript in installed
 * packages. Teams' own workers replay their histories with it, so a change in the order of its commands needs `patched`.
 */
const { assertAllRows } = require('./incremental.cjs');
const { addStep, configure, markRead, nameStep, tablePathOf } = require('./jobs.cjs');
const { refuse } = require('./refuse.cjs');
const { assertTemplate, literalOf, sourceSql } = require('./sql-text.cjs');

const ANY_PATH = /^(\/|(pangu|oss|file):\/\/)/;
/** The fields of a task that a step does not have, with what replaces them. */
const REPLACED_FIELDS = {
  run: 'another step',
  output: '.publish()',
  result: '.rows()',
  needs: 'await',
  when: 'await, or try and catch',
};

class Files {
  /** @param source `{ files }`, with the `step` that writes them if there is one */
  constructor(source) {
    this.source = source;
  }

  at(path) {
    return new Files({ ...this.source, at: snapshotOf(path ?? refuse(".at() needs a path such as 'data/features'")) });
  }
}

class Table {
  /** @param source `{ step }`, or the `input` of a task */
  constructor(source) {
    this.source = source;
  }

  async rows() {
    const step = this.source.step?.job.isOpen ? this.source.step : queryAll('rows', this);
    step.fields.result = true;
    const { values } = await step.job.result;
    markRead(step);
    return values[step.name];
  }

  async value() {
    const rows = await this.rows();
    const values = Object.values(rows[0] ?? {});
    if (rows.length !== 1) refuse(`.value() needs one row, but the table has ${rows.length}; use .rows()`);
    if (values.length !== 1) refuse(`.value() needs one column, but the table has ${values.length}; use .rows()`);
    return values[0];
  }

  files() {
    const { step } = this.source;
    const files = step?.fields.output?.files;
    return files ? new Files({ step, files }) : refuse('.files() needs a step with an "output" such as { files: \'/models/latest\' }');
  }

  async publish(output) {
    if (!output) refuse('.publish() needs a path, or an object with a "path" or a "table"');
    await queryAll(output.append ? 'append' : 'publish', this, { output: locationOf(output) }).job.result;
  }

  toJSON() {
    if (this.source.step) assertAllRows(this.source.step);
    return this.source.step ? { path: tablePathOf(this.source.step) } : this.source;
  }

  toString() {
    return refuse('a table is not text; use it in a sql`…` template or as an "input", or read it with .value()');
  }
}

class Step extends Table {
  rejected() {
    const { step } = this.source;
    if (!step.job.isOpen) refuse(`${step.name} has started already; call .rejected() before the next await`);
    return new Step({ step: addStep('rejected', { run: { sql: 'from input' }, input: { step, isRejected: true } }, step.job) });
  }

  with({ name, input, inputs = {}, forEach, ...fields }) {
    const { step } = this.source;
    if (!step.job.isOpen) refuse(`${step.name} has started already; call .with() before the next await`);
    for (const [field, instead] of Object.entries(REPLACED_FIELDS))
      if (field in fields && !(field === 'output' && fields.output?.files)) refuse(`a step has no "${field}"; use ${instead}`);
    if (input !== undefined) step.input = sourceFor(step, input, 'input');
    for (const [port, value] of Object.entries(inputs)) step.inputs = { ...step.inputs, [port]: sourceFor(step, value, port) };
    if (step.input?.step && step.run.command && !step.run.stdin) refuse(`${step.name} reads no table; give it "stdin": "csv" or "json"`);
    const isJsonText = typeof forEach === 'string' && /^\s*[[{]/.test(forEach);
    if (forEach instanceof Table || (typeof forEach === 'string' && !isJsonText)) step.forEach = sourceFor(step, forEach, 'forEach');
    else if (forEach !== undefined) fields.forEach = forEach;
    if (name !== undefined) nameStep(step, name);
    step.isNamed ||= name !== undefined;
    Object.assign(step.fields, snapshotOf(fields));
    return this;
  }

  // biome-ignore lint/suspicious/noThenProperty: awaiting a step waits for its job
  then(onDone, onFailed) {
    return this.source.step.job.result.then(() => new Table(this.source)).then(onDone, onFailed);
  }
}

/** A job is built later, when the caller may have changed its objects, as in a loop. */
const snapshotOf = (value) =>
  JSON.parse(
    JSON.stringify(value, (key, each) =>
      typeof each === 'number' && !Number.isFinite(each) ? refuse(`"${key}" is ${each}, which JSON can't hold`) : each,
    ),
  );

/** Without this check, an undefined value would drop out of the document, and the step would read or replace the whole table. */
function locationOf(location) {
  for (const [column, value] of Object.entries(location.partition ?? {}))
    if (typeof value !== 'string' && !Number.isInteger(value))
      refuse(`the partition "${column}" must be text or a whole number, not ${value}`);
  return snapshotOf(location);
}

function sourceOf({ source }) {
  if (source.files) return source;
  if (source.step?.fields.output?.files) refuse(`${source.step.name} gives files and no table; use .files()`);
  if (source.step && !source.step.givesTable) refuse(`${source.step.name} gives no table; give it "stdout": "csv" or "json"`);
  return source;
}

function sourceFor(reader, value, field) {
  if (!(value instanceof Table || value instanceof Files))
    refuse(`"${field}" of ${reader.name} must be a step, or a table such as table('/orders/*.csv')`);
  if (value.source.step?.position >= reader.position) refuse(`${reader.name} can only read steps that were made before it`);
  return sourceOf(value);
}

const queryAll = (label, from, fields = {}) => addStep(label, { run: { sql: 'from input' }, input: sourceOf(from), fields });

/** A step that is refused must not run, even if the workflow catches the error. */
function stepOf(label, run, options = {}) {
  const step = addStep(label, { run });
  try {
    return new Step({ step }).with(options);
  } catch (error) {
    step.job.steps.pop();
    throw error;
  }
}

/** Returns SQL text, or the step whose name or path goes there. */
function queryPartOf(value) {
  if (!(value instanceof Table)) return literalOf(value);
  const source = sourceOf(value);
  return source.step ?? sourceSql(source) ?? queryAll('read', value);
}

exports.table = (source) => {
  const input = typeof source === 'string' ? { path: source } : { ...source };
  if (!input.connection && typeof input.table !== 'string' && !ANY_PATH.test(input.path))
    refuse(`table(${JSON.stringify(source)}) needs a path such as '/orders/*.csv', or a SQL table such as { table: 'orders' }`);
  return new Table(locationOf(input));
};

exports.files = (pattern) =>
  ANY_PATH.test(pattern) ? new Files({ files: pattern }) : refuse(`files(${JSON.stringify(pattern)}) needs a path such as '/photos/*.jpg'`);

exports.sql = (text, ...values) => {
  if (!Array.isArray(text?.raw)) refuse('sql is a template tag; write sql`select …`, without parentheses');
  assertTemplate(text.raw);
  const query = text.raw.flatMap((piece, i) => (i === 0 ? [piece] : [queryPartOf(values[i - 1]), piece]));
  return new Step({ step: addStep('sql', { run: {}, query }) });
};

exports.python = (entry, options) => stepOf(entry.split('#').at(-1), { python: entry }, options);
exports.typescript = (entry, options) => stepOf(entry.split('#').at(-1), { typescript: entry }, options);
exports.command = (args, { stdin, stdout, ...options } = {}) =>
  stepOf(String(args[0]).split('/').at(-1), snapshotOf({ command: args, stdin, stdout }), options);
exports.configure = configure;
