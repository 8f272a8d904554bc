import type { Worker } from '@temporalio/worker';
import type { Logger } from '../../services/base/log.ts';

/** Runs a worker until it is shut down. It waits out Temporal outages; on any other failure the process exits, so that it is restarted. */
export function runUntilStopped(worker: Worker, log: Logger): Promise<void> {
  return worker.run().catch((error) => {
    log.fatal({ error }, 'worker.failed');
    process.exit(1);
  });
}
