/** The open runs of all jobs and what they wait for, from one list of Temporal's. Each run's input is read once. */
import type { Client, WorkflowExecutionInfo } from '@temporalio/client';
import { mapInParallel } from '../../services/base/in-parallel.ts';
import { WAITS_FOR_ATTRIBUTE } from '../../services/fuxi/contract.ts';
import type { RunIdentity } from '../../services/fuxi/core/schedule/run-identity.ts';
import { type JobRecord, jobRecordSchema } from '../../services/shennong/jobs-contract.ts';
import type { OpenRun, StatusSources } from '../../services/shennong/status-sources-contract.ts';
import { identityOfRun, REPORT_WORKFLOW_TYPE } from './job-runs.ts';
import { JOB_WORKFLOW_TYPE } from './job-schedules.ts';
import { OPEN_WORKFLOWS_QUERY, workflowInputOf } from './running-workflows.ts';
import { ignoreNotFound } from './workflow-access.ts';

const QUERY = `WorkflowType IN ('${JOB_WORKFLOW_TYPE}', '${REPORT_WORKFLOW_TYPE}') AND ${OPEN_WORKFLOWS_QUERY}`;
/** A younger run does not count as waiting. */
const WAIT_MS_MIN = 10_000;
const READS_AT_ONCE = 4;

export function createOpenRuns(client: Client): StatusSources['openRuns'] {
  let identities = new Map<string, RunIdentity | undefined>();
  let reports = new Map<string, JobRecord | undefined>();
  return async () => {
    const listed: WorkflowExecutionInfo[] = [];
    for await (const run of client.workflow.list({ query: QUERY })) listed.push(run);
    const jobs = listed.filter(({ type }) => type === JOB_WORKFLOW_TYPE);
    identities = await readInputs(client, jobs, identities, identityOfRun);
    const reporting = listed.filter(({ type }) => type === REPORT_WORKFLOW_TYPE);
    reports = await readInputs(client, reporting, reports, (_, input) => jobRecordSchema.safeParse(input).data);
    const runs = jobs.flatMap((run): OpenRun | [] => {
      const identity = identities.get(run.runId);
      if (!identity || identity.isStep) return [];
      const { name, quotaGroup, date, parameters } = identity;
      const { workflowId, runId, startTime } = run;
      return { name, quotaGroup, date, parameters, workflowId, runId, startedAtMs: startTime.getTime(), waitsFor: waitOf(run) };
    });
    return { runs, undelivered: [...reports.values()].flatMap((record) => (record && record.outcome !== 'late' ? record : [])) };
  };
}

/** By run id. Runs that are no longer listed are forgotten. */
async function readInputs<Value>(
  client: Client,
  runs: readonly WorkflowExecutionInfo[],
  known: ReadonlyMap<string, Value | undefined>,
  convert: (run: WorkflowExecutionInfo, input: unknown) => Value,
): Promise<Map<string, Value | undefined>> {
  const read = async (run: WorkflowExecutionInfo): Promise<[string, Value | undefined]> => [
    run.runId,
    known.has(run.runId) ? known.get(run.runId) : await workflowInputOf(client, run).then((input) => convert(run, input), ignoreNotFound),
  ];
  return new Map(await mapInParallel(runs, READS_AT_ONCE, read));
}

function waitOf({ searchAttributes, startTime }: Pick<WorkflowExecutionInfo, 'searchAttributes' | 'startTime'>): OpenRun['waitsFor'] {
  const [kind] = (searchAttributes[WAITS_FOR_ATTRIBUTE] ?? []) as OpenRun['waitsFor'][];
  if (kind !== undefined || Date.now() - startTime.getTime() < WAIT_MS_MIN) return kind;
  // A job has no phase until a worker has read its document.
  const [phase] = searchAttributes.FeitianPhase ?? [];
  return phase === undefined ? 'worker' : phase === 'waiting' ? 'after' : undefined;
}
