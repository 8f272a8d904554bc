/** What the maintenance loops of databases and guests share. */
import { type Client, WorkflowExecutionAlreadyStartedError } from '@temporalio/client';
import type { Logger } from '../../services/base/log.ts';
import { FEITIAN_QUEUE } from '../../services/fuxi/contract.ts';
import type { KuafuClient } from '../../services/kuafu/contract.ts';
import type { NuwaClient } from '../../services/nuwa/contract.ts';

export interface MaintenanceServices {
  nuwa: NuwaClient;
  kuafu: KuafuClient;
  client: Client;
  log: Logger;
}

/** Starts a workflow on a database or a guest. @returns false if another one is running under its id */
export async function startIfIdle(client: Client, type: string, options: { workflowId: string; args: [object]; staticSummary: string }) {
  try {
    await client.workflow.start(type, { taskQueue: FEITIAN_QUEUE, ...options });
    return true;
  } catch (error) {
    if (error instanceof WorkflowExecutionAlreadyStartedError) return false;
    throw error;
  }
}
