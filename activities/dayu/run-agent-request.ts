import { ApplicationFailure, CancelledFailure, Context } from '@temporalio/activity';
import type { DayuControl } from '../../services/dayu/agent-contract.ts';
import { explainDayu } from './failures.ts';

const HEARTBEAT_MS = 1_000;

/**
 * Runs one request of a workflow to a node's agent. Sends its progress as a heartbeat every second, and forwards cancellation. Dayu's errors become
 * non-retryable failures with their code as type. Other errors are retried, such as an unreachable Nuwa or Pangu, or a stopping node.
 */
export async function runAgentRequest<T>(work: (control: DayuControl) => Promise<T>): Promise<T> {
  const context = Context.current();
  const { cancellationSignal: signal } = context;
  let doing = 'beginning';
  const beat = (): void => context.heartbeat({ doing });
  beat();
  const timer = setInterval(beat, HEARTBEAT_MS);
  try {
    return await work({
      signal,
      heartbeat(progress) {
        doing = progress;
        beat();
      },
    });
  } catch (error) {
    throw isShutdown(signal) ? nodeStopping() : signal.aborted ? signal.reason : explainDayu(error);
  } finally {
    clearInterval(timer);
  }
}

/** Whether the worker's shutdown cancelled the activity. Temporal accepts a cancellation only if it asked for one, so this case needs an error. */
function isShutdown({ aborted, reason }: AbortSignal): boolean {
  return aborted && reason instanceof CancelledFailure && reason.message === 'WORKER_SHUTDOWN';
}

function nodeStopping(): ApplicationFailure {
  return ApplicationFailure.create({ type: 'NodeStopping', message: 'the agent of this node is stopping' });
}
