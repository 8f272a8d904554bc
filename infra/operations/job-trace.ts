/** For `feitian job trace`: reconstructs from a job's workflow histories which attempt ran where and when. A batch is one `runBatch` activity. */
import { isDeepStrictEqual } from 'node:util';
import type { Client } from '@temporalio/client';
import type { AttemptResult, BatchRequest, BatchResult, PartialSignal } from '../../services/fuxi/batch-contract.ts';
import { type Container, type FuxiCode, SIGNALS } from '../../services/fuxi/contract.ts';
import { failureKind } from '../../services/fuxi/core/task-master/failure-policy.ts';
import type { ContainersLostSignal } from '../../services/fuxi/master-contract.ts';
import type { WaitCause } from '../../services/fuxi/wait-contract.ts';

export interface TracedWait extends WaitCause {
  startMs: number;
  /** Absent while it lasts. */
  endMs?: number | undefined;
}

export interface TracedAttempt {
  task: string;
  instance: number;
  attempt: number;
  backup: boolean;
  node: string;
  container: string;
  startMs: number;
  /** Absent while the attempt runs. */
  endMs?: number;
  outcome: 'done' | 'failed' | 'killed' | 'running';
  message?: string;
  /** Input read by the attempt; only for a successful one. */
  read?: { bytes: number; records: number };
  /** The parts of its time that it has spent on libraries, an image or a lock, if there are any. */
  waits?: TracedWait[];
}

/** The parts of Temporal's history events that matter here. */
export interface HistoryEvent {
  eventId?: unknown;
  eventTime?: { seconds?: unknown; nanos?: number | null } | null;
  activityTaskScheduledEventAttributes?: { activityType?: { name?: string | null } | null; input?: Payloads } | null;
  activityTaskStartedEventAttributes?: { scheduledEventId?: unknown } | null;
  activityTaskCompletedEventAttributes?: { scheduledEventId?: unknown; result?: Payloads } | null;
  activityTaskFailedEventAttributes?: { scheduledEventId?: unknown; failure?: Failure | null } | null;
  activityTaskTimedOutEventAttributes?: { scheduledEventId?: unknown } | null;
  activityTaskCanceledEventAttributes?: { scheduledEventId?: unknown; details?: Payloads } | null;
  workflowExecutionSignaledEventAttributes?: { signalName?: string | null; input?: Payloads } | null;
  childWorkflowExecutionStartedEventAttributes?: {
    workflowExecution?: { workflowId?: string | null; runId?: string | null } | null;
  } | null;
}
type Payloads = { payloads?: { data?: Uint8Array | null }[] | null } | null;
interface Failure {
  applicationFailureInfo?: { details?: Payloads } | null;
}

interface TracedBatch {
  request: BatchRequest;
  startMs: number | undefined;
  endMs: number | undefined;
  results: AttemptResult[];
  released: Set<number>;
  waits: (TracedWait & { instance: number })[];
  /** Set if the workflow has lost the batch's container. The activity of a dead node ends much later, or never. */
  lost?: { atMs: number; reason: string };
}

/** Collects the attempts from the job's workflow and from the child workflows of its large tasks. */
export async function traceJob(client: Client, id: string, runId: string, task?: string): Promise<TracedAttempt[]> {
  const handle = client.workflow.getHandle(id, runId);
  const [{ events }, { raw }] = await Promise.all([handle.fetchHistory(), handle.describe()]);
  const history = (events ?? []) as HistoryEvent[];
  // A history gets the start of an activity only together with its end.
  const starts = (raw.pendingActivities ?? []).flatMap(({ activityId, lastStartedTime }): HistoryEvent[] => {
    const scheduled = events?.find((event) => event.activityTaskScheduledEventAttributes?.activityId === activityId);
    return lastStartedTime
      ? [{ eventTime: lastStartedTime, activityTaskStartedEventAttributes: { scheduledEventId: scheduled?.eventId } }]
      : [];
  });
  const attempts = attemptsIn([...history, ...starts]);
  for (const { childWorkflowExecutionStartedEventAttributes: started } of history) {
    const { workflowId, runId: childRunId } = started?.workflowExecution ?? {};
    const isWanted = task === undefined || `${workflowId}.`.startsWith(`${id}/${task}.`);
    if (workflowId && childRunId && isWanted) attempts.push(...(await traceJob(client, workflowId, childRunId)));
  }
  return attempts.filter((each) => task === undefined || each.task === task);
}

export function attemptsIn(events: readonly HistoryEvent[]): TracedAttempt[] {
  const batches = new Map<string, TracedBatch>();
  const batchOf = (scheduledEventId: unknown): TracedBatch | undefined => batches.get(String(scheduledEventId));
  const end = (scheduledEventId: unknown, atMs: number, result?: BatchResult): void => {
    const batch = batchOf(scheduledEventId);
    if (!batch) return;
    batch.endMs = atMs;
    batch.results.push(...(result?.results ?? []));
  };
  for (const event of events) {
    const atMs = Number(event.eventTime?.seconds ?? 0) * 1_000 + (event.eventTime?.nanos ?? 0) / 1e6;
    const scheduled = event.activityTaskScheduledEventAttributes;
    const [started, completed] = [event.activityTaskStartedEventAttributes, event.activityTaskCompletedEventAttributes];
    const [failed, cancelled] = [event.activityTaskFailedEventAttributes, event.activityTaskCanceledEventAttributes];
    const signaled = event.workflowExecutionSignaledEventAttributes;
    if (scheduled?.activityType?.name === 'runBatch')
      batches.set(String(event.eventId), {
        request: firstPayload<BatchRequest>(scheduled.input)!,
        startMs: undefined,
        endMs: undefined,
        results: [],
        released: new Set(),
        waits: [],
      });
    const request = scheduled?.activityType?.name === 'resumeBatch' && firstPayload<BatchRequest>(scheduled.input);
    const resumed = request && [...batches.values()].findLast((each) => isDeepStrictEqual(each.request, request));
    if (resumed) batches.set(String(event.eventId), Object.assign(resumed, { endMs: undefined }));
    const batch = started && batchOf(started.scheduledEventId);
    if (batch) batch.startMs ??= atMs;
    if (completed) end(completed.scheduledEventId, atMs, firstPayload(completed.result));
    if (failed) end(failed.scheduledEventId, atMs, firstPayload(failed.failure?.applicationFailureInfo?.details));
    if (cancelled) end(cancelled.scheduledEventId, atMs, firstPayload(cancelled.details));
    if (event.activityTaskTimedOutEventAttributes) end(event.activityTaskTimedOutEventAttributes.scheduledEventId, atMs);
    if (signaled?.signalName === 'partial') applyPartialResults(batches, firstPayload<PartialSignal>(signaled.input)!, atMs);
    if (signaled?.signalName === SIGNALS.containersLost) markLost(batches, firstPayload<ContainersLostSignal>(signaled.input)!, atMs);
  }
  return [...new Set(batches.values())].flatMap(attemptsOf);
}

/** Applies the signal with which a running batch reports early results, waits, and the instances that it gave back unstarted (`released`). */
function applyPartialResults(batches: ReadonlyMap<string, TracedBatch>, signal: PartialSignal, atMs: number): void {
  const batch = [...batches.values()].find(({ request }) => request.container.id === signal.container && request.batch === signal.batch);
  if (!batch) return;
  batch.results.push(...signal.results);
  for (const instance of signal.released) batch.released.add(instance);
  const { wait } = signal;
  if (!wait) return;
  const { state, ms, instance, ...cause } = wait;
  let open = batch.waits.find(({ endMs, kind }) => endMs === undefined && kind === cause.kind);
  if (!open) {
    open = { ...cause, instance, startMs: atMs - ms };
    batch.waits.push(open);
  }
  if (state === 'over') open.endMs = atMs;
}

function markLost(batches: ReadonlyMap<string, TracedBatch>, { containers, reason }: ContainersLostSignal, atMs: number): void {
  for (const batch of batches.values()) {
    const isOpen = batch.endMs === undefined;
    if (isOpen && containers.includes(batch.request.container.id)) batch.lost ??= { atMs, reason };
  }
}

/** The loss of a compute host is no failure. */
const outcomeOf = (code: FuxiCode, container: Container): TracedAttempt['outcome'] =>
  code === 'Killed' || failureKind(code, container) === 'evicted' ? 'killed' : 'failed';

/** A batch runs its attempts in sequence. The first attempt without a result is still running or was interrupted; the rest never started. */
function attemptsOf({ request, startMs, endMs, results, released, waits, lost }: TracedBatch): TracedAttempt[] {
  if (startMs === undefined) return [];
  const traced: TracedAttempt[] = [];
  let atMs = startMs;
  for (const { instance, attempt, backup } of request.attempts) {
    const result = results.find((each) => each.instance === instance && each.attempt === attempt);
    if (!result && (released.has(instance) || traced.some(({ endMs }) => endMs === undefined))) continue;
    const { node, id: container } = request.container;
    const common = { task: request.task, instance, attempt, backup, node, container, startMs: atMs };
    const ownWaits = waits.filter((wait) => wait.instance === instance);
    if (result) {
      atMs += result.ms;
      // The duration of a result may lack the time for libraries and the image.
      const preparedMs = ownWaits.reduce((sum, wait) => sum + (wait.kind === 'lock' ? 0 : (wait.endMs ?? wait.startMs) - wait.startMs), 0);
      if (preparedMs > 0) atMs = Math.min(atMs + preparedMs, endMs ?? Number.POSITIVE_INFINITY);
      const outcome = result.ok ? 'done' : outcomeOf(result.code, request.container);
      const more = result.ok
        ? { read: { bytes: result.bytesIn, records: result.recordsIn } }
        : { message: `${result.code}: ${result.message}` };
      traced.push({ ...common, endMs: atMs, outcome, ...more });
    } else if (lost) {
      traced.push({ ...common, endMs: Math.max(atMs, lost.atMs), outcome: outcomeOf('NodeLost', request.container), message: lost.reason });
      break;
    } else {
      traced.push({ ...common, ...(endMs === undefined ? {} : { endMs }), outcome: endMs === undefined ? 'running' : 'killed' });
      break;
    }
  }
  return traced.map((attempt) => withWaits(attempt, waits));
}

/** Signals arrive late, and never from a dead node. So each wait is cut to the time of its attempt. */
function withWaits(attempt: TracedAttempt, ofBatch: TracedBatch['waits']): TracedAttempt {
  const within = (ms: number): number => Math.max(attempt.startMs, Math.min(ms, attempt.endMs ?? ms));
  const waits = ofBatch.flatMap(({ instance, startMs, endMs = attempt.endMs, ...cause }) =>
    instance === attempt.instance ? { ...cause, startMs: within(startMs), endMs: endMs && within(endMs) } : [],
  );
  return waits.length > 0 ? { ...attempt, waits } : attempt;
}

/** Our payloads are JSON. The result of an activity that returns nothing has no bytes. */
function firstPayload<T>(payloads: Payloads | undefined): T | undefined {
  const data = payloads?.payloads?.[0]?.data;
  return data?.length ? (JSON.parse(Buffer.from(data).toString('utf8')) as T) : undefined;
}
