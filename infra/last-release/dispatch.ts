/** The innermost interceptor of workflows. It runs a job, and each of its tasks, with the code of the release that began the job. */
import * as common from '@temporalio/common';
import * as workflow from '@temporalio/workflow';
import { z } from 'zod';
import { VERSION_MARKER } from './release.ts';
import { loadWorkflows } from './workflows.js';

/** All workflows share one Zod, which is configured already, and frozen. */
function requirePackage(name: string): unknown {
  if (name === 'zod') return { z: { ...z, config() {} } };
  return name === '@temporalio/common' ? common : workflow;
}

/** The activities with which the last release loads a table if the job began while hosts were upgraded. They can only merge. */
const MERGING_ACTIVITIES = ['prepareTable', 'prepareCorrection', 'loadTaskTable'];
const IGNORED_REBUILD =
  'an older worker has begun this job during an upgrade, and it would ignore "rebuild"; submit it again after the upgrade';

function isOfLastRelease(workflowType: string, input: unknown): boolean {
  if (workflowType === 'fuxiTask') return 'shortSteps' in Object(input);
  // A worker declines the marker while the cluster is rolled back.
  return workflowType === 'fuxiJob' && !workflow.patched(VERSION_MARKER);
}

export const interceptors: workflow.WorkflowInterceptorsFactory = () => {
  let isRebuild = false;
  const inbound: workflow.WorkflowInboundCallsInterceptor = {
    execute(input, next) {
      const { workflowType } = workflow.workflowInfo();
      if (!isOfLastRelease(workflowType, input.args[0])) return next(input);
      isRebuild = Object(input.args[0]).rebuild !== undefined;
      return runLastRelease(workflowType, input.args);
    },
  };
  const outbound: workflow.WorkflowOutboundCallsInterceptor = {
    scheduleActivity(input, next) {
      const isRefused = isRebuild && MERGING_ACTIVITIES.includes(input.activityType) && workflow.patched('rebuild-is-refused');
      return isRefused ? Promise.reject(workflow.ApplicationFailure.nonRetryable(IGNORED_REBUILD, 'InvalidJob')) : next(input);
    },
  };
  return { inbound: [inbound], outbound: [outbound] };
};

async function runLastRelease(workflowType: string, args: unknown[]): Promise<unknown> {
  return await loadWorkflows(requirePackage)[workflowType]!(...args);
}
