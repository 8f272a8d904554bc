import type { Client } from '@temporalio/client';
import { sql } from 'drizzle-orm';
import type { OtherRuns } from '../../activities/fuxi/services.ts';
import type { Database } from '../../services/base/database.ts';
import { rows } from '../../services/base/database.ts';
import { findAbandoned } from '../../services/lineage/abandoned-copies.ts';
import { readEarlierMerge } from '../../services/lineage/earlier-merge.ts';
import { localLineage } from '../../services/lineage/local-reader.ts';
import { withSnapshot } from '../../services/lineage/snapshot.ts';
import { readJournal, readLaterEntries } from '../../services/lineage/undo/entries.ts';
import { isDeclared } from '../../workflows/rights/decide.ts';
import { jobDocumentOf } from '../operations/existing-job.ts';
import { replacedOutputNotes } from '../operations/replaced-outputs.ts';
import { lineageStorage } from '../roles/lineage-storage.ts';
import { identityOfRun } from '../temporal/job-runs.ts';
import { JOB_WORKFLOW_TYPE } from '../temporal/job-schedules.ts';
import { hasEnded } from '../temporal/running-workflows.ts';

/** Implements what activities need to know of other runs. */
export function createOtherRuns(client: Client, db: Database, cluster: string): OtherRuns {
  /** A run, its continuations, and all workflows below them that are no jobs. */
  async function pipelineRuns(workflowId: string, runId: string): Promise<string[]> {
    const found = [runId];
    for (const event of (await client.workflow.getHandle(workflowId, runId).fetchHistory()).events ?? []) {
      const { workflowType, workflowExecution: child } = event.childWorkflowExecutionStartedEventAttributes ?? {};
      if (child && !isDeclared(workflowType!.name!)) found.push(...(await pipelineRuns(child.workflowId!, child.runId!)));
      const end =
        event.workflowExecutionContinuedAsNewEventAttributes ??
        event.workflowExecutionFailedEventAttributes ??
        event.workflowExecutionTimedOutEventAttributes;
      if (end?.newExecutionRunId) found.push(...(await pipelineRuns(workflowId, end.newExecutionRunId)));
    }
    return found;
  }

  return {
    async findRun(workflowId, runId) {
      const run = await client.workflow
        .getHandle(workflowId, runId)
        .describe()
        .catch((error) => (error.name === 'WorkflowNotFoundError' ? undefined : Promise.reject(error)));
      if (run?.type !== JOB_WORKFLOW_TYPE) return undefined;
      const document = await jobDocumentOf(client, run);
      const status = run.status.name === 'COMPLETED' ? 'succeeded' : hasEnded(run.status.name) ? 'ended' : 'open';
      return { runId: run.runId, document, identity: identityOfRun(run, document), status };
    },

    journalOf: async (workflowId, { runId, document }) =>
      readJournal(db, document.pipeline ? await pipelineRuns(workflowId, runId) : [runId]),

    laterEntries: (entry) => readLaterEntries(db, entry),

    outputVersions: (outputs) =>
      withSnapshot(db, lineageStorage, (snapshot) =>
        Promise.all(outputs.map(async (output) => ({ output, version: await snapshot.outputVersion(output) }))),
      ),

    abandonedCopies: (tables) => findAbandoned(lineageStorage, db, tables),

    earlierMerge: (output, writer) => readEarlierMerge(db, output, writer),

    async lastSuccessOf({ name, quotaGroup }) {
      const [last] = await rows<{ workflowId: string; user: string; atMs: number }>(
        db,
        sql`select workflow_id as "workflowId", "user", (extract(epoch from at) * 1000)::float8 as "atMs" from shennong.jobs
          where name = ${name} and quota_group = ${quotaGroup} and outcome = 'done' order by at desc limit 1`,
      );
      return last;
    },

    replacedOutputNotes: (job) => replacedOutputNotes(client, localLineage(db, lineageStorage, cluster), job),
  };
}
