/** Finds the open jobs that a release before the last one has begun. Today's activities and nodes would misread what they ask for. */
import type { Client } from '@temporalio/client';
import { FEITIAN_QUEUE } from '../../services/fuxi/contract.ts';
import { OPEN_WORKFLOWS_QUERY } from '../temporal/running-workflows.ts';
import { LAST_RELEASE, LAST_RELEASE_MARKERS, VERSION_MARKER } from './release.ts';

const RUNS_SHOWN_MAX = 10;
const KNOWN_MARKERS = [VERSION_MARKER, ...LAST_RELEASE_MARKERS];
/** A marker is among the first commands of a job. A few signals may come before them. */
const FIRST_EVENTS = 100;

type HistoryEvent = NonNullable<Awaited<ReturnType<ReturnType<Client['workflow']['getHandle']>['fetchHistory']>>['events']>[number];

/** A job that no worker has begun will be one of this release. */
export function isOlderRun(events: readonly HistoryEvent[]): boolean {
  if (!events.some((event) => event.workflowTaskCompletedEventAttributes)) return false;
  const patches = events.flatMap((event) => event.markerRecordedEventAttributes?.details?.['patch-data']?.payloads ?? []);
  return !patches.some(({ data }) => KNOWN_MARKERS.includes(JSON.parse(Buffer.from(data!).toString()).id));
}

export async function assertNoOlderRuns(client: Client): Promise<void> {
  const refusal = await describeOlderRuns(client);
  if (refusal) throw new Error(refusal);
}

/** Names the jobs, and says what to do. Undefined if there are none. */
export async function describeOlderRuns(client: Client): Promise<string | undefined> {
  const query = `WorkflowType = 'fuxiJob' AND TaskQueue = '${FEITIAN_QUEUE}' AND ${OPEN_WORKFLOWS_QUERY}`;
  const older: string[] = [];
  for await (const { workflowId, runId } of client.workflow.list({ query })) {
    const request = { namespace: client.options.namespace, execution: { workflowId, runId }, maximumPageSize: FIRST_EVENTS };
    const { history } = await client.workflowService.getWorkflowExecutionHistory(request);
    if (isOlderRun(history?.events ?? [])) older.push(workflowId);
  }
  if (older.length === 0) return undefined;
  const more = older.length > RUNS_SHOWN_MAX ? ` and ${older.length - RUNS_SHOWN_MAX} more` : '';
  return (
    `these jobs were begun by a version before ${LAST_RELEASE.version}, and this version can't continue them: ${older.slice(0, RUNS_SHOWN_MAX).join(', ')}${more}. ` +
    'Run the cluster with the version that it had. Let them end there, or cancel each with "feitian job cancel ID". Then try again'
  );
}
