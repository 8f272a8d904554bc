/** Follows a workflow's progress by polling queries until it ends. Queries add nothing to the workflow's history. */
import { setMaxListeners } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import type { WorkflowHandle } from '@temporalio/client';
import type { ProgressDisplay } from '../terminal/progress-display.ts';

const INTERVAL_MS = 300;
/** Limits how long a stopped worker delays the display. */
const QUERY_TIMEOUT_MS = 3_000;
const LAST_QUERY_TIMEOUT_MS = 15_000;

/** Returns `undefined` when no worker answers or the workflow does not know the query yet. */
export async function tryQuery<Answer>(handle: WorkflowHandle, query: string, timeoutMs = QUERY_TIMEOUT_MS): Promise<Answer | undefined> {
  return handle.client.withDeadline(Date.now() + timeoutMs, () => handle.query<Answer>(query)).catch(() => undefined);
}

export function queryProgress<Progress>(handle: WorkflowHandle, timeoutMs?: number): Promise<Progress | undefined> {
  return tryQuery(handle, 'progress', timeoutMs);
}

/** Sends an update. If the workflow rejects it, throws the workflow's own error without Temporal's wrapper. */
export async function sendUpdate(handle: WorkflowHandle, name: string, args: unknown[] = []): Promise<void> {
  await handle.executeUpdate(name, { args: args as [unknown] }).catch((error: Error) => {
    throw error.name === 'WorkflowUpdateFailedError' && error.cause instanceof Error ? error.cause : error;
  });
}

/**
 * `ended` resolves when the workflow has ended in any way, or when `stop` was called. Call `stop` before closing the connection, because a poll that
 * is still open would then crash the process.
 */
function awaitEnd(handle: WorkflowHandle): { ended: Promise<true>; stop(): void } {
  const polling = new AbortController();
  setMaxListeners(0, polling.signal); // each poll adds a listener
  const ended = handle.client
    .withAbortSignal(polling.signal, () => handle.result())
    .then(
      () => true as const,
      () => true as const,
    );
  return { ended, stop: () => polling.abort() };
}

/** The final progress of a workflow that has ended. It stays on the screen, so allow a busy worker more time. */
export function lastProgress<Progress>(handle: WorkflowHandle): Promise<Progress | undefined> {
  return queryProgress(handle, LAST_QUERY_TIMEOUT_MS);
}

interface FollowOptions {
  intervalMs?: number;
  /** Polling an ended workflow may need a replay of its history. @default true */
  pollsAtEnd?: boolean;
  signal?: AbortSignal | undefined;
}

/** Calls `poll` until the workflow has ended, then once more. Stops early if `poll` returns true or on abort. @returns whether the workflow ended */
export async function followWorkflow(
  handle: WorkflowHandle,
  poll: (isOver: boolean) => Promise<boolean | undefined>,
  { intervalMs = INTERVAL_MS, pollsAtEnd = true, signal }: FollowOptions = {},
): Promise<boolean> {
  const { ended, stop } = awaitEnd(handle);
  signal?.addEventListener('abort', stop);
  try {
    for (;;) {
      // Waits first, because a query right after the start delays short jobs by two seconds.
      const isOver = await Promise.race([ended, delay(intervalMs, false, { ref: false, signal }).catch(() => false)]);
      if (signal?.aborted) return false;
      if (isOver && !pollsAtEnd) return true;
      if ((await poll(isOver)) || isOver) return isOver;
    }
  } finally {
    signal?.removeEventListener('abort', stop);
    stop();
    await ended;
  }
}

/** Like `followWorkflow`, but queries the workflow's progress and passes it to `onProgress`. */
export function followProgress<Progress>(
  handle: WorkflowHandle,
  onProgress: (progress: Progress) => boolean | undefined | Promise<undefined>,
  options?: FollowOptions,
): Promise<boolean> {
  const poll = async (): Promise<boolean | undefined> => {
    const progress = await queryProgress<Progress>(handle);
    return progress && (await onProgress(progress));
  };
  return followWorkflow(handle, poll, options);
}

/** Draws the progress of a workflow until the workflow has ended or the signal aborts. */
export async function showProgress<Progress>(
  handle: WorkflowHandle,
  display: ProgressDisplay<Progress>,
  options?: FollowOptions,
): Promise<void> {
  try {
    await followProgress<Progress>(handle, (progress) => void display.show(progress), options);
  } finally {
    display.stop();
  }
}
