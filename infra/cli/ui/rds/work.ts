import type { z } from 'zod';
import { schemaProblems } from '../../../../services/base/problems.ts';
import { type DatabaseProgress, type DatabaseResult, databaseWorkflowId } from '../../../../services/rds/work-contract.ts';
import { say, UsageError } from '../action.ts';
import { explainFailure } from '../failure.ts';
import { followProgress } from '../follow-workflow.ts';
import { untilInterrupted } from '../interrupt.ts';
import { startWorkflow } from '../start-workflow.ts';
import { webAddress, withTemporal } from '../temporal.ts';
import { formatMs } from '../units.ts';
import { userName } from '../user-name.ts';

/** The fields of documents, as the command line calls them. */
const NAMES: Readonly<Record<string, string>> = { database: 'the name', memoryMiB: '--memory', diskBytes: '--disk', keepMs: '--keep' };

/** Runs a workflow of a database, and shows its steps. @returns undefined after Ctrl-C, which does not stop it */
export async function runWork<Schema extends z.ZodType<{ database: string }>>(
  dir: string,
  type: string,
  schema: Schema,
  given: z.input<Schema> & object,
): Promise<DatabaseResult | undefined> {
  const document = JSON.parse(JSON.stringify({ ...given, user: userName() }));
  const { error } = schema.safeParse(document);
  if (error)
    throw new UsageError(
      schemaProblems(error)
        .map(({ path, message }) => `${nameOf(path)} ${message}`)
        .join('; '),
    );
  const { database: name } = document as { database: string };
  return await withTemporal(dir, async (client, cluster) => {
    const workflowId = databaseWorkflowId(name);
    const handle = await startWorkflow(client, type, workflowId, document, { staticSummary: `${type} ${name}` }).catch((error: Error) => {
      if (error.name !== 'WorkflowExecutionAlreadyStartedError') throw error;
      throw new Error(`another change of ${name} is under way; wait until it has ended: feitian rds status ${name}`);
    });
    let shown = 0;
    const show = ({ steps, startedAtMs }: DatabaseProgress): undefined => {
      for (const step of steps.slice(shown)) say(`${formatMs(Math.max(0, Date.now() - startedAtMs)).padStart(9)}  ${step}`);
      shown = steps.length;
    };
    if (!(await untilInterrupted((signal) => followProgress(handle, show, { signal })))) {
      const page = webAddress(cluster, workflowId, handle.firstExecutionRunId);
      say(`the workflow ${workflowId} goes on; to follow it: feitian rds status ${name}${page ? `. To cancel it: ${page}` : ''}`);
      return undefined;
    }
    return await handle.result().catch((cause) => {
      const { type, message } = explainFailure(cause);
      if (type === 'TerminatedFailure')
        throw new Error(`the workflow ${workflowId} was terminated before its end; see what it has left: feitian rds status ${name}`, {
          cause,
        });
      throw new Error(`${type}: ${message}`, { cause });
    });
  });
}

function nameOf(path: string): string {
  const [field = '', ...below] = path.split('.');
  return below.length > 0 ? below.join('.') : (NAMES[field] ?? `--${field}`);
}
