/** What the workers of `feitian pipeline` add to a user's workflows. */
const { ApplicationFailure, ContinueAsNew, TemporalFailure, workflowInfo } = require('@temporalio/workflow');
const { PIPELINE_MEMO, configure, finishJobs } = require('./jobs.cjs');
const { refuse } = require('./refuse.cjs');

/** A run keeps its version, so retrying after a bug can't help. It fails instead, and its team is told. */
async function failOnError(run) {
  try {
    return await run();
  } catch (error) {
    if (error instanceof TemporalFailure || error instanceof ContinueAsNew) throw error;
    const [, line] = /([^\s/(]+\.[cm]?ts:\d+):\d+/.exec(error?.stack) ?? [];
    throw ApplicationFailure.nonRetryable(`${error}${line ? ` (${line})` : ''}`, 'PipelineFailed');
  }
}

const refuseActivity = async ({ activityType }) =>
  refuse(`this worker has no activity ${activityType}; make it a step, or give it the "taskQueue" of a worker of your own`);

/** @param fields the fields of jobs that belong to this version of the code, such as its programs */
exports.createInterceptors = (fields) => () => {
  configure(fields);
  const inbound = {
    execute: (input, next) =>
      failOnError(async () => {
        const result = await next(input);
        await finishJobs();
        // Temporal's own conversion would throw outside this guard, as for a bigint.
        JSON.stringify(result);
        return result;
      }),
    handleUpdate: (input, next) => failOnError(() => next(input)),
    handleSignal: (input, next) => failOnError(() => next(input)),
  };
  const outbound = {
    scheduleActivity: (input, next) =>
      [undefined, workflowInfo().taskQueue].includes(input.options.taskQueue) ? refuseActivity(input) : next(input),
    scheduleLocalActivity: refuseActivity,
    continueAsNew: (input, next) => finishJobs().then(() => next(input)),
    // The steps of a child workflow belong to the same run.
    startChildWorkflowExecution(input, next) {
      const inherited = workflowInfo().memo?.[PIPELINE_MEMO];
      if (!inherited || input.workflowType === 'fuxiJob') return next(input);
      return next({ ...input, options: { ...input.options, memo: { [PIPELINE_MEMO]: inherited, ...input.options.memo } } });
    },
  };
  return { inbound: [inbound], outbound: [outbound] };
};
