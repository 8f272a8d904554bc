/** Looks up how the workflows and schedules that calls to Temporal name were started. */

import type { Client } from '@temporalio/client';
import type { Payload } from '@temporalio/common';
import { tryOr } from '../../services/base/errors.ts';
import { GenerationCache } from '../../services/base/generation-cache.ts';
import { payloadConverter } from '../../workflows/payload-converter.ts';
import type { Workflow } from '../../workflows/rights/decide.ts';
import { STAMP_HEADER, type Stamp } from '../../workflows/rights/stamp.ts';

export type Optional<Fields> = { [Name in keyof Fields]?: Fields[Name] | null | undefined } | null | undefined;
type Named = Optional<{ name: string }>;
export type Execution = Optional<{ workflowId: string; runId: string }>;

/** The fields that a start request, the first event of a history, the action of a schedule and the command for a child share. */
export type Start = Optional<{
  workflowId: string;
  workflowType: Named;
  taskQueue: Named;
  input: Optional<{ payloads: Payload[] }>;
  cronSchedule: string;
  retryPolicy: Optional<{ maximumAttempts: number }>;
  workflowStartDelay: Optional<{ seconds: unknown }>;
  header: Optional<{ fields: Record<string, Payload> }>;
  searchAttributes: Optional<{ indexedFields: Record<string, Payload> }>;
}>;

export interface Run extends Workflow {
  parent?: Execution;
  stamp?: Stamp | undefined;
}

/** Together, these limit the cache to about 64 MiB. */
const [RUNS_CACHED, CACHED_INPUT_BYTES_MAX] = [1_024, 32 * 1024];

export const decode = (payload: Payload | undefined): unknown => payload && tryOr(() => payloadConverter.fromPayload(payload), undefined);

export const stampOf = (start: Start): Stamp | undefined => decode(start?.header?.fields?.[STAMP_HEADER]) as Stamp | undefined;

export const workflowOf = (start: Start): Workflow => ({
  type: start?.workflowType?.name ?? '',
  taskQueue: start?.taskQueue?.name ?? '',
  args: (start?.input?.payloads ?? []).map(decode),
});

const keyOf = (execution: Execution): string => JSON.stringify([execution?.workflowId, execution?.runId]);

/** Throws Temporal's own error for a workflow or schedule that does not exist. */
export class RunFinder {
  readonly client: Client;
  readonly #runs = new GenerationCache<Run>(RUNS_CACHED);

  constructor(client: Client) {
    this.client = client;
  }

  async find(execution: Execution): Promise<Run> {
    const known = this.#runs.get(keyOf(execution));
    if (known) return known;
    const { workflowService, options } = this.client;
    const { history } = await workflowService.getWorkflowExecutionHistory({ namespace: options.namespace, execution, maximumPageSize: 1 });
    const started = history?.events?.[0]?.workflowExecutionStartedEventAttributes;
    return this.remember(execution, started, started?.parentWorkflowExecution);
  }

  remember(execution: Execution, start: Start, parent?: Execution): Run {
    const run = { ...workflowOf(start), stamp: stampOf(start), parent };
    const inputBytes = (start?.input?.payloads ?? []).reduce((sum, { data }) => sum + (data?.length ?? 0), 0);
    // An id alone can come to mean somebody else's run.
    if (execution?.runId && inputBytes <= CACHED_INPUT_BYTES_MAX) this.#runs.set(keyOf(execution), run);
    return run;
  }

  /** Adds the id of the current run, unless it has one. */
  async pin(execution: Execution): Promise<Execution> {
    if (execution?.runId) return execution;
    const { workflowService, options } = this.client;
    return (await workflowService.describeWorkflowExecution({ namespace: options.namespace, execution })).workflowExecutionInfo?.execution;
  }

  async scheduled(scheduleId: string): Promise<Run> {
    const { workflowService, options } = this.client;
    const start = (await workflowService.describeSchedule({ namespace: options.namespace, scheduleId })).schedule?.action?.startWorkflow;
    return { ...workflowOf(start), stamp: stampOf(start) };
  }
}
