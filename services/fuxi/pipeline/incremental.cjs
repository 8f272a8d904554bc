/**
 * The rules for steps with `append`, `since` and `cursor`. Each job of a pipeline publishes by itself, and a run can end after any of them. So the
 * rows of a cursor must reach their tables in the job that moves it. An append replaces what its pipeline has appended to that table for the same
 * period, so a run has only one for each table.
 */
const { refuse } = require('./refuse.cjs');

const PUBLISH_FIRST = 'publish them to a table before the next await, within 50 steps, and then read that table';

/** The job that appends to each table in this run. */
const appenders = new Map();

const sourcesOf = ({ input, inputs = {}, forEach, query = [] }) =>
  [input, ...Object.values(inputs), forEach, ...query.map((step) => step.job && { step })].filter(Boolean);

/** Sets the `cursorSteps` of each step: those whose cursors limit its rows. */
function traceCursors({ steps }) {
  for (const step of steps) {
    const sources = sourcesOf(step);
    const hasCursor = step.fields.cursor || sources.some(({ since }) => since !== undefined);
    step.cursorSteps = new Set([...(hasCursor ? [step] : []), ...sources.flatMap((source) => [...(source.step?.cursorSteps ?? [])])]);
    if (step.fields.cursor && !step.isNamed) refuse(`${step.name} needs a "name", by which later runs find its cursor`);
    if (step.fields.result) assertAllRows(step);
    for (const source of sources) if (source.step && source.step.job !== step.job) assertAllRows(source.step);
  }
  for (const step of steps.filter((each) => each.cursorSteps.has(each)))
    if (!steps.some(({ fields, cursorSteps }) => fields.output && cursorSteps.has(step))) assertAllRows(step);
}

function assertAllRows({ name, cursorSteps }) {
  if (cursorSteps?.size) refuse(`${name} has only the new rows of "since" or "cursor", which no later run reads again; ${PUBLISH_FIRST}`);
}

/** @param isWholeRun no other workflow can append for this run. @returns whether the job appends */
function claimAppends(job, isWholeRun) {
  const outputs = job.steps.map(({ fields }) => fields.output).filter((output) => output?.append);
  if (outputs.length > 0 && !isWholeRun)
    refuse('only the workflow that the job of a pipeline has started can append, and not after continueAsNew; use "key" or "partition"');
  for (const { table = '' } of outputs) {
    const name = table.toLowerCase().replace(/^(public|default)\./, '');
    if (appenders.has(name) && !appenders.get(name).hasFailed)
      refuse(`a run can append to ${table} only once; join the rows with "union all", or use "key" or "partition"`);
    appenders.set(name, job);
  }
  return outputs.length > 0;
}

module.exports = { assertAllRows, claimAppends, sourcesOf, traceCursors };
