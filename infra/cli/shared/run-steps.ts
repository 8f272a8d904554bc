/** Starts a workflow that changes one RDS database or ECS guest (the target), prints its steps, and waits for its result. Only one runs per target. */
import type { Client, WorkflowHandleWithFirstExecutionRunId } from '@temporalio/client';
import type { z } from 'zod';
import { schemaProblems } from '../../../services/base/problems.ts';
import { shellWord } from '../../../services/base/shell-words.ts';
import { callerIn } from '../../connect/caller.ts';
import { withTemporal, workflowRunUrl } from '../../connect/temporal.ts';
import { explainFailure } from '../../temporal/failure.ts';
import { followProgress } from '../../temporal/follow-workflow.ts';
import { workflowSummary } from '../../temporal/workflow-summary.ts';
import { say, UsageError } from '../../terminal/action.ts';
import { untilInterrupted } from '../../terminal/interrupt.ts';
import { formatMs } from '../../terminal/units.ts';
import { startWorkflow } from './start-workflow.ts';

export interface ChangeRequest {
  type: string;
  /** Name of the database or guest. */
  name: string;
  workflowId: string;
  schema: z.ZodType;
  /** The workflow's input document, without `user`. */
  given: object;
  /** Command-line names of the document's fields for error messages, where they differ from `--<field>`. */
  fields: Readonly<Record<string, string>>;
  /** The command that shows the target's status, for hints. */
  status: string;
  /** A workflow type that the cluster starts by itself under the same id. If one is running, wait for it instead of failing. */
  waitsFor?: string;
  /** Whether to cancel a running workflow with the same id, instead of failing. */
  cancels?: boolean;
}

/** @returns undefined after Ctrl-C, which does not stop the workflow */
export async function runChangeWorkflow<Result>(dir: string, change: ChangeRequest): Promise<Result | undefined> {
  const { workflowId, status } = change;
  const document = checkedDocument(change, (await callerIn(dir)).user);
  return await withTemporal(dir, async (client, cluster) => {
    const handle = await start(client, change, document);
    let shown = 0;
    const show = ({ steps, startedAtMs }: { steps: string[]; startedAtMs: number }): undefined => {
      for (const step of steps.slice(shown)) say(`${formatMs(Math.max(0, Date.now() - startedAtMs)).padStart(9)}  ${step}`);
      shown = steps.length;
    };
    if (!(await untilInterrupted((signal) => followProgress(handle, show, { signal })))) {
      const webUiUrl = workflowRunUrl(cluster, workflowId, handle.firstExecutionRunId);
      say(`the workflow ${workflowId} goes on; to follow it: ${status}${webUiUrl ? `. To cancel it: ${webUiUrl}` : ''}`);
      return undefined;
    }
    return await handle.result().catch((cause) => {
      const { type, message } = explainFailure(cause);
      if (type === 'TerminatedFailure')
        throw new Error(`the workflow ${workflowId} was terminated before its end; see what it has left: ${status}`, { cause });
      if (type === 'CancelledFailure')
        throw new Error(`the workflow ${workflowId} was cancelled; see what it has left: ${status}`, { cause });
      throw new Error(`${type}: ${message}`, { cause });
    });
  });
}

function checkedDocument({ schema, given, fields }: ChangeRequest, user: string): object {
  const document = JSON.parse(JSON.stringify({ ...given, user }));
  const { error } = schema.safeParse(document);
  if (!error) return document;
  const nameOf = (path: string): string => {
    const [field = '', ...below] = path.split('.');
    return fields[path] ?? (below.length > 0 ? below.join('.') : `--${field}`);
  };
  throw new UsageError(
    schemaProblems(error)
      .map(({ path, message }) => `${nameOf(path)} ${message}`)
      .join('; '),
  );
}

async function start(client: Client, change: ChangeRequest, document: object): Promise<WorkflowHandleWithFirstExecutionRunId> {
  const { type, name, workflowId, status, waitsFor, cancels } = change;
  for (;;) {
    try {
      return await startWorkflow(client, type, workflowId, document, { staticSummary: workflowSummary(type, name) });
    } catch (error) {
      if ((error as Error).name !== 'WorkflowExecutionAlreadyStartedError') throw error;
    }
    const other = await client.workflow.getHandle(workflowId).describe();
    if (other.status.name === 'PAUSED')
      throw new Error(
        `another change of ${name} is paused. If a restore has paused it, end it: feitian restored terminate ${shellWord(workflowId)}`,
      );
    if (!cancels && other.type !== waitsFor) throw new Error(`another change of ${name} is under way; wait until it has ended: ${status}`);
    const handle = client.workflow.getHandle(workflowId, other.runId);
    say(cancels ? `cancelling ${other.type}, which is changing ${name} …` : `waiting while the cluster changes ${name} by itself …`);
    if (cancels) await handle.cancel().catch(() => {}); // it may have just ended
    await handle.result().catch(() => {});
  }
}
