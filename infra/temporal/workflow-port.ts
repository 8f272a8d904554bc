import { WorkflowExecutionAlreadyStartedError, WorkflowNotFoundError } from '@temporalio/client';
import type { RolloutPort } from '../../services/dayu/master-contract.ts';
import { FEITIAN_QUEUE, type WorkflowPort } from '../../services/fuxi/contract.ts';
import { type CompactionPort, compactionId, ODPS_COMPACT } from '../../services/odps/compaction-contract.ts';
import type { QueryPort } from '../../services/odps/query-contract.ts';
import { OTS_WORKFLOWS, type OtsWorkPort, otsWorkflowId } from '../../services/ots/work-contract.ts';
import type { TemporalConfig } from '../../services/roles/config-contract.ts';
import type { WorkflowCounter } from '../../services/shennong/contract.ts';
import type { JobRunsPort } from '../../services/shennong/jobs-contract.ts';
import { isExpiryPaused, readRestoreRecord } from '../directory/restored-file.ts';
import { connectClient } from './connect.ts';
import { createJobRuns } from './job-runs.ts';
import { isRunning, OPEN_WORKFLOWS_QUERY } from './running-workflows.ts';
import { startQuery } from './start-query.ts';
import { startRollout } from './start-rollout.ts';
import { workflowSummary } from './workflow-summary.ts';

const CLOSE_EVENT = 2;
/** Temporal answers after 20 s. */
const LONG_POLL_MS = 30_000;

interface AllWorkflowPorts extends WorkflowPort, RolloutPort, QueryPort, CompactionPort, OtsWorkPort, WorkflowCounter, JobRunsPort {
  close(): Promise<void>;
}

/** Implements the interfaces (ports) through which services start, signal, find and count workflows without importing Temporal's client. */
export async function createWorkflowPort(config: TemporalConfig): Promise<AllWorkflowPorts> {
  const client = await connectClient(config);
  return {
    ...createJobRuns(client),
    async signal(workflowId, runId, name, payload) {
      try {
        await client.workflow.getHandle(workflowId, runId).signal(name, payload);
        return 'sent';
      } catch (error) {
        if (error instanceof WorkflowNotFoundError) return 'gone';
        throw error;
      }
    },
    async pollEnd(workflowId, runId, signal) {
      const request = {
        namespace: config.namespace,
        execution: { workflowId, runId },
        waitNewEvent: true,
        historyEventFilterType: CLOSE_EVENT,
      };
      // A signal of its own, because the client never removes its listener.
      const { history } = await client.withAbortSignal(AbortSignal.any([signal]), () =>
        client.withDeadline(Date.now() + LONG_POLL_MS, () => client.workflowService.getWorkflowExecutionHistory(request)),
      );
      return Boolean(history?.events?.length);
    },
    async listRunning(workflowType, phase) {
      const running = [];
      const query = `WorkflowType = '${workflowType}' AND ${OPEN_WORKFLOWS_QUERY}${phase ? ` AND FeitianPhase = '${phase}'` : ''}`;
      // Skips runs that a backup's restore has paused: they hold no containers and cannot answer, and signals would fill their history.
      const restored = await readRestoreRecord(process.env.FEITIAN_DIR);
      for await (const { workflowId, runId, status, startTime } of client.workflow.list({ query }))
        if (!(restored && status.name === 'PAUSED' && startTime < new Date(restored.at))) running.push({ workflowId, runId });
      return running;
    },
    isRunning: (workflowId, runId) => isRunning(client, workflowId, runId),
    async startRollout(workflowId, document) {
      try {
        await startRollout(client, workflowId, document);
      } catch (error) {
        if (!(error instanceof WorkflowExecutionAlreadyStartedError)) throw error;
      }
    },
    startQuery: (workflowId, document) => startQuery(client, workflowId, document),
    async startCompaction(table) {
      await client.workflow.start(ODPS_COMPACT, {
        taskQueue: FEITIAN_QUEUE,
        workflowId: compactionId(table),
        workflowIdConflictPolicy: 'USE_EXISTING',
        args: [{ table }],
        staticSummary: workflowSummary(ODPS_COMPACT, table),
      });
    },
    async startOtsWork(kind, document) {
      // A restore from a backup can pause the expiry of items.
      if (kind === 'expire' && (await isExpiryPaused(process.env.FEITIAN_DIR))) return;
      const workflowId = otsWorkflowId(kind, (document.task ?? document.table)!);
      await client.workflow.start(OTS_WORKFLOWS[kind], {
        taskQueue: FEITIAN_QUEUE,
        workflowId,
        workflowIdConflictPolicy: 'USE_EXISTING',
        args: [document],
        staticSummary: workflowSummary(OTS_WORKFLOWS[kind], document.table),
      });
    },
    async count(workflowType) {
      const { groups } = await client.workflow.count(`WorkflowType = '${workflowType.replaceAll("'", '')}' GROUP BY ExecutionStatus`);
      return new Map(groups.map(({ count, groupValues }) => [String([groupValues[0]].flat()[0]), count]));
    },
    close: () => client.connection.close(),
  };
}
