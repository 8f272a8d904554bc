/**
 * Collects the steps of a workflow into jobs, and runs these as its children. Temporal gives each workflow its own copy of this module's state.
 *
 * Each step publishes its table in a directory that is named for the workflow's id. A later run with that id has the same job names, task names and
 * paths, so it skips what is unchanged. Temporal runs only one workflow with an id at a time, so runs never share a directory while they use it.
 */
const {
  ApplicationFailure,
  CancellationScope,
  executeChild,
  getExternalWorkflowHandle,
  patched,
  sleep,
  workflowInfo,
} = require('@temporalio/workflow');
const { claimAppends, sourcesOf, traceCursors } = require('./incremental.cjs');
const { refuse } = require('./refuse.cjs');
const { quoted, quotedName } = require('./sql-text.cjs');

// These three are also in core/job-master/pipelines.ts.
const PIPELINE_MEMO = 'feitianPipeline';
const STEPS_SIGNAL = 'stepsDone';
const STEP_TABLES_DIRECTORY = '/.pipelines';

/** Stored histories depend on this number. */
const STEPS_IN_JOB_MAX = 50;
/** A job adds up to 15 events to the workflow's history, which Temporal ends at 51,200 events or 50 MB. */
const JOBS_MAX = 2_000;
const STEPS_MAX = 10_000;
/** As in the schema of a job document. */
const VALUE_SOURCES_MAX = 100;
const SEGMENT_LENGTH_MAX = 255;

const configured = {};
const countsByLabel = new Map();
const stepsByName = new Map();
const unfinished = new Set();
const counts = { jobs: 0, steps: 0 };
/** The tables whose rows the workflow has read. Any later step may depend on them, by a constant or by a branch. */
const valueSources = new Set();
/** A job was terminated, so it could not tell lineage what it had read. */
let hasUnrecordedReads = false;
let lastJob;

function configure(fields) {
  Object.assign(configured, fields);
  lastJob = undefined;
}

/** @param definition `run`, and optionally `input`, `fields` and the parts of a `query`. @param openJobOfSource the job that it must be in */
function addStep(program, definition, openJobOfSource) {
  if (++counts.steps > STEPS_MAX) refuse(`a run has at most ${STEPS_MAX} steps; use "forEach" for many values`);
  const label = program.toLowerCase().match(/[a-z0-9]\w{0,31}/)?.[0] ?? 'step';
  countsByLabel.set(label, (countsByLabel.get(label) ?? 0) + 1);
  const fits = lastJob?.isOpen && lastJob.steps.length < STEPS_IN_JOB_MAX && lastJob.scope === CancellationScope.current();
  if (!fits && !openJobOfSource) lastJob = openJob();
  const job = openJobOfSource ?? lastJob;
  const givesTable = !definition.run.command || definition.run.stdout !== undefined;
  const step = { fields: {}, ...definition, givesTable, job, position: counts.steps };
  // With the hyphen, the name hides no SQL table from the queries of its job.
  nameStep(step, `${label}-${countsByLabel.get(label)}`);
  job.steps.push(step);
  return step;
}

function nameStep(step, name) {
  if (!/^[A-Za-z0-9][\w-]{0,47}$/.test(name) || name.endsWith('--each'))
    refuse(`the name of a step has 1 to 48 letters, digits, "_" or "-", unlike "${name}"`);
  stepsByName.delete(step.name?.toLowerCase());
  const other = stepsByName.get(name.toLowerCase());
  // A second try must find the same cursor.
  if (other && !(other.fields.cursor && other.job.hasFailed)) refuse(`two steps have the name ${name}; rename one of them`);
  stepsByName.set(name.toLowerCase(), step);
  step.name = name;
}

/** The job starts as soon as the workflow's code yields. */
function openJob() {
  if (++counts.jobs > JOBS_MAX) refuse(`a run has at most ${JOBS_MAX} jobs; await fewer steps, or use continueAsNew`);
  const { workflowId, workflowType, memo, continuedFromExecutionRunId: earlier } = workflowInfo();
  const fields = { name: workflowType, ...memo?.[PIPELINE_MEMO]?.fields, ...configured };
  // Step names start over after continue-as-new. Replacing the earlier tables would make all that was published from them stale.
  const continued = earlier ? `/after.${earlier}` : '';
  const directory = `${STEP_TABLES_DIRECTORY}/${segmentOf(fields.quotaGroup ?? 'default')}/${segmentOf(workflowId)}${continued}`;
  const job = { isOpen: true, steps: [], scope: CancellationScope.current(), fields, directory };
  const running = Promise.resolve().then(() => runJob(job));
  // A further link in the chain of `result` would reorder the commands of stored histories.
  running.catch(() => (job.hasFailed = true));
  job.result = running.finally(() => unfinished.delete(job));
  unfinished.add(job);
  return job;
}

/** Escapes all that has a meaning in paths and patterns. `workflowIdOfDirectory` reverses it. */
function segmentOf(text) {
  const segment = text.replace(/^[._]|[^\w.-]/g, (unit) => `~${unit.charCodeAt(0).toString(16).padStart(4, '0')}`);
  return segment.length <= SEGMENT_LENGTH_MAX ? segment : refuse(`"${text}" is too long for the name of a directory; choose a shorter one`);
}

const tablePathOf = ({ job, name }) => `${job.directory}/${name}`;

/** The lineage of this step's table has the earlier sources, so a loop does not grow the set. */
function markRead(step) {
  for (const path of step.job.valueSources) valueSources.delete(path);
  valueSources.add(tablePathOf(step));
}

async function runJob(job) {
  job.isOpen = false;
  job.valueSources = [...valueSources];
  if (job.steps.length === 0) return undefined;
  traceCursors(job);
  const appendsOnce = claimAppends(job, pipelineJob() && !workflowInfo().continuedFromExecutionRunId) || undefined;
  const read = job.steps.flatMap(sourcesOf).map(({ step }) => step);
  const earlierJobs = read.filter((step) => step?.job && step.job !== job).map((step) => step.job.result);
  await Promise.all(earlierJobs);
  const [{ name: first }] = job.steps;
  if (earlierJobs.length > 0) refuseAfterReset(first);
  const { name } = job.fields;
  const tasks = Object.assign({}, ...job.steps.map(tasksOf));
  const workflowId = `${workflowInfo().workflowId}.${first}`;
  const valuesFrom = hasUnrecordedReads || job.valueSources.length > VALUE_SOURCES_MAX ? 'many' : job.valueSources;
  const document = { ...job.fields, name: `${name.slice(0, 50)}.${first}`, partOf: name, valuesFrom, appendsOnce, tasks };
  const result = await executeJob(workflowId, document);
  await reportSteps(workflowId, job.steps, result);
  return result;
}

/** `patched` is false for the jobs before the reset point, which only replay. */
function refuseAfterReset(step) {
  const { runId, originalExecutionRunId = runId } = workflowInfo();
  if (runId !== originalExecutionRunId && patched(`reset-before-${step}`))
    refuse(
      "this workflow was reset, and another run may have replaced its steps' tables; start a new run, which skips the unchanged steps",
    );
}

function tasksOf(step) {
  const { name, job, run, query, input, inputs, forEach, fields, givesTable } = step;
  const inputOf = ({ step: from, isRejected, ...source }) => {
    if (from?.job !== job) return from && !source.files ? tablePathOf(from) : source;
    return source.files ? { ...source, files: from.name } : `${from.name}${isRejected ? '.rejected' : ''}`;
  };
  const textOf = (part) => (typeof part === 'string' ? part : part.job === job ? quotedName(part.name) : quoted(tablePathOf(part)));
  const task = {
    run: query ? { sql: query.map(textOf).join(' ') } : run,
    ...(input && { input: inputOf(input) }),
    ...(inputs && { inputs: Object.fromEntries(Object.entries(inputs).map(([port, source]) => [port, inputOf(source)])) }),
    ...(givesTable && step.cursorSteps.size === 0 && { output: tablePathOf(step) }),
    ...fields,
  };
  if (!forEach) return { [name]: task };
  // `forEach` takes rows only from a task of the same job.
  if (forEach.step?.job === job) return { [name]: { ...task, forEach: forEach.step.name } };
  const each = `${name}--each`;
  return { [each]: { run: { sql: 'from input' }, input: inputOf(forEach) }, [name]: { ...task, forEach: each } };
}

async function executeJob(workflowId, document) {
  const options = { workflowId, taskQueue: 'feitian', args: [document], parentClosePolicy: 'REQUEST_CANCEL', staticSummary: document.name };
  for (let waitMs = 500; ; waitMs *= 1.5) {
    try {
      return await executeChild('fuxiJob', { ...options, memo: workflowInfo().memo?.[PIPELINE_MEMO]?.stepMemo });
    } catch (error) {
      if (error.cause instanceof ApplicationFailure) {
        const { message, type, details } = error.cause;
        throw ApplicationFailure.create({ message: `job ${workflowId}: ${message}`, type, details, nonRetryable: true });
      }
      hasUnrecordedReads ||= error.cause?.name === 'TerminatedFailure';
      if (error.name !== 'WorkflowExecutionAlreadyStartedError') throw error;
    }
    // The same job of an earlier run is still being cancelled, and could yet write its tables.
    await sleep(Math.round(waitMs), { summary: 'wait for an earlier run of this step' });
  }
}

/** The job that has started this workflow, if there is one. */
function pipelineJob() {
  const { parent, memo } = workflowInfo();
  return parent && memo?.[PIPELINE_MEMO]?.runId === parent.runId ? parent : undefined;
}

async function reportSteps(jobId, steps, { tasks, warnings }) {
  const parent = pipelineJob();
  if (!parent) return;
  const all = steps.map(({ name }) => name);
  const skipped = all.filter((name) => tasks[name].skipped === tasks[name].instances);
  const report = { jobId, ran: all.filter((name) => !skipped.includes(name)), skipped, warnings };
  const send = () => getExternalWorkflowHandle(parent.workflowId, parent.runId).signal(STEPS_SIGNAL, report);
  // After a reset of this workflow, that job may have ended.
  await CancellationScope.nonCancellable(send).catch(() => {});
}

/** Waits for the steps that the workflow has not awaited. */
async function finishJobs() {
  for (const job of unfinished) if (!job.scope.consideredCancelled) await job.result;
}

module.exports = { PIPELINE_MEMO, addStep, configure, finishJobs, markRead, nameStep, tablePathOf };
