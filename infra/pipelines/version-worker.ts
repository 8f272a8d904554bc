import type { NativeConnection } from '@temporalio/worker';
import type { Logger } from '../../services/base/log.ts';
import { runUntilStopped } from '../temporal/run-worker.ts';
import { createPipelineWorker } from './worker.ts';

export interface PipelineVersion {
  deploymentName: string;
  buildId: string;
  code: string;
}

export interface VersionWorker {
  ended: Promise<unknown>;
  shutDown(): void;
}

/** Runs one version of a deployed pipeline in this process. */
export async function startVersionWorker(
  { code, ...version }: PipelineVersion,
  temporal: { connection: NativeConnection; namespace: string },
  log: Logger,
): Promise<VersionWorker> {
  const worker = await createPipelineWorker(code, {
    ...temporal,
    taskQueue: version.deploymentName,
    workerDeploymentOptions: { useWorkerVersioning: true, version, defaultVersioningBehavior: 'PINNED' },
  });
  return {
    ended: runUntilStopped(worker, log),
    shutDown() {
      if (worker.getState() === 'RUNNING') worker.shutdown();
    },
  };
}
