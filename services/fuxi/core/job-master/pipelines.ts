import type { JsonObject } from '../schedule/job-dates.ts';
import type { RunIdentity } from '../schedule/run-identity.ts';

/** The key in the memo of a pipeline's workflow for the fields that its jobs inherit. */
export const PIPELINE_MEMO = 'feitianPipeline';
export const STEPS_SIGNAL = 'stepsDone';
/** The Pangu directory for the table of each step, at `<quota group>/<workflow id>/<step>`. */
export const STEP_TABLES_DIRECTORY = '/.pipelines';

/** The key in the memo of a step's job for the run id of its pipeline's job. */
export const PIPELINE_RUN_MEMO = 'feitianPipelineRun';

/** The task queues of `feitian pipeline run` begin with this, after their quota group. Each has a worker only while its command runs. */
export const LOCAL_QUEUE_PREFIX = 'pipeline-run:';

/** What a pipeline's workflow reports when one of its jobs has succeeded. */
export interface StepsReport {
  jobId: string;
  ran: string[];
  skipped: string[];
  /** Those of the job's result. */
  warnings?: string[];
}

export const isStepTable = (path: string): boolean => path.replace(/^pangu:\/\/[^/]+/, '').startsWith(`${STEP_TABLES_DIRECTORY}/`);

export const workflowIdOfDirectory = (name: string): string =>
  name.replace(/~([0-9a-f]{4})/g, (_, code: string) => String.fromCharCode(Number.parseInt(code, 16)));

/** Runs for the same period and parameters get the same id, so they take turns and reuse each other's tables. A hash collision costs only time. */
export function pipelineWorkflowId({ name, period, schedule, quotaGroup, parameters }: RunIdentity): string {
  const id = `${name}.${schedule ? period : period.slice(0, 'yyyy-MM-dd'.length)}`;
  const values = Object.entries(parameters).sort();
  if (quotaGroup === 'default' && values.length === 0) return id;
  // FNV-1a
  const hash = [...JSON.stringify([quotaGroup, values])].reduce(
    (sum, each) => Math.imul(sum ^ each.codePointAt(0)!, 0x01000193),
    0x811c9dc5,
  );
  return `${id}.${(hash >>> 0).toString(36)}`;
}

export function describeSteps({ jobId, ran, skipped }: StepsReport): string {
  const parts = Object.entries({ ran, skipped }).filter(([, names]) => names.length > 0);
  return `${parts.map(([verb, names]) => `${verb} ${names.length > 5 ? `${names.length} steps` : names.join(', ')}`).join('; ')} (job ${jobId})`;
}

/** Why `job retry` and `job run-again` can't start this document, if it belongs to a pipeline. */
export function whyNotRerun(id: string, { partOf, pipeline }: JsonObject): string | undefined {
  if (partOf !== undefined) return `${id} is a part of the pipeline ${partOf}; run the pipeline again, which skips the unchanged steps`;
  const isLocal = (pipeline as { taskQueue: string } | undefined)?.taskQueue.includes(LOCAL_QUEUE_PREFIX);
  return isLocal ? `the worker of ${id} has ended with its command; use: feitian pipeline run FILE` : undefined;
}

/** The name of a pipeline's service in Dayu, and of its task queue and Worker Deployment in Temporal. */
export const deploymentOf = (name: string): string => `pipeline-${name}`;

export const isDeployedPipeline = ({ name, pipeline }: JsonObject): boolean =>
  (pipeline as JsonObject | undefined)?.taskQueue === deploymentOf(String(name));
