/** Shows the progress of a Fuxi job that `feitian app push` runs: the build, or the Procfile's release command. */
import type { WorkflowHandle } from '@temporalio/client';
import { shellWord } from '../../../services/base/shell-words.ts';
import type { ClusterConnection } from '../../connect/cluster.ts';
import { type AttemptLog, attemptLogs } from '../../operations/attempt-logs.ts';
import { describeFailure, explainFailure } from '../../temporal/failure.ts';
import { followWorkflow } from '../../temporal/follow-workflow.ts';
import { sanitizeText } from '../../terminal/sanitize.ts';

const POLL_MS = 1_000;
const FAILURE_LINES_MAX = 40;
/** Log lines to show while the job runs: build steps, such as `$ npm ci`, and notes for the user. */
const PROGRESS_LINE = /^(?:\$|feitian:) .*$/gm;

export interface AppJob {
  handle: WorkflowHandle;
  /** Id of the first run, under which the logs are stored. */
  runId: string;
  /** The job's name in messages, such as `build`. */
  what: string;
  advice: string;
}

export interface FollowContext {
  connection: ClusterConnection;
  say(line: string): void;
  signal: AbortSignal;
}

/** Follows the job until it ends or the signal aborts. If the job fails, prints the end of its log and throws. */
export async function followAppJob(job: AppJob, context: FollowContext): Promise<void> {
  const { handle, runId, what, advice } = job;
  await showSteps(job, context);
  if (context.signal.aborted) return;
  await handle.result().catch(async (error) => {
    const logs = await logsOf(runId, context.connection);
    const lines = logs.flatMap(({ text }) => text.trimEnd().split('\n'));
    if (lines.length > 0) process.stderr.write(`${sanitizeText(lines.slice(-FAILURE_LINES_MAX).join('\n'))}\n`);
    const { type, message } = explainFailure(error);
    // The message of a failed program repeats the end of its log, which was just printed, so keep only its first line.
    const why = type === 'ProgramFailed' ? message.split('\n', 1)[0]! : describeFailure(explainFailure(error));
    throw new Error(`the ${what} failed: ${why}. ${advice}; the whole log: feitian job logs ${shellWord(handle.workflowId)}`);
  });
}

/** Prints each build step once, when it appears in the log. */
async function showSteps({ handle, runId }: AppJob, { connection, say, signal }: FollowContext): Promise<void> {
  const printed = new Set<string>();
  const poll = async (): Promise<undefined> => {
    for (const { text, attempt } of await logsOf(runId, connection)) {
      for (const [line] of text.matchAll(PROGRESS_LINE)) {
        if (printed.has(`${attempt} ${line}`)) continue;
        printed.add(`${attempt} ${line}`);
        say(`  ${line}`);
      }
    }
  };
  await followWorkflow(handle, poll, { intervalMs: POLL_MS, signal });
}

/** Returns no logs if fetching them fails, because the job itself is not affected. */
async function logsOf(runId: string, connection: ClusterConnection): Promise<AttemptLog[]> {
  return (await attemptLogs(connection, { runId }).catch(() => ({ logs: [] }))).logs;
}
