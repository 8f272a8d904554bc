/** Shared by the workers' background loops that start maintenance workflows, such as those for RDS and ECS. */
import { type Client, WorkflowExecutionAlreadyStartedError, type WorkflowStartOptions } from '@temporalio/client';
import type { Logger } from '../../../services/base/log.ts';
import { FEITIAN_QUEUE } from '../../../services/fuxi/contract.ts';
import type { KuafuClient } from '../../../services/kuafu/contract.ts';
import type { NuwaClient } from '../../../services/nuwa/contract.ts';

export interface MaintenanceServices {
  nuwa: NuwaClient;
  kuafu: KuafuClient;
  client: Client;
  log: Logger;
}

/** Starts a workflow on Feitian's task queue. @returns false if its id is in use */
export async function startUnlessIdInUse(client: Client, type: string, options: Omit<WorkflowStartOptions, 'taskQueue'>) {
  try {
    await client.workflow.start(type, { taskQueue: FEITIAN_QUEUE, ...options });
    return true;
  } catch (error) {
    if (error instanceof WorkflowExecutionAlreadyStartedError) return false;
    throw error;
  }
}
