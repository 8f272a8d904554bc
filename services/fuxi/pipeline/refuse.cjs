const { ApplicationFailure } = require('@temporalio/workflow');

/** Fails the workflow. After a plain error, Temporal would retry the workflow task forever. */
exports.refuse = (message) => {
  throw ApplicationFailure.nonRetryable(message, 'InvalidPipeline');
};
