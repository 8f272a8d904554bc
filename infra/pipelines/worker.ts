import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Worker, type WorkerOptions } from '@temporalio/worker';
import { withWorkerSdk } from '../temporal/worker-sdk.ts';

type Placement = Pick<WorkerOptions, 'connection' | 'namespace' | 'taskQueue' | 'workerDeploymentOptions'>;

/** Creates a worker for a compiled pipeline, which it bundles with this installation's Temporal SDK. */
export async function createPipelineWorker(code: string, placement: Placement): Promise<Worker> {
  const directory = await mkdtemp(join(tmpdir(), 'feitian-pipeline-'));
  try {
    const workflowsPath = join(directory, 'pipeline.js');
    await writeFile(workflowsPath, code);
    await writeFile(join(directory, 'package.json'), '{}');
    return await Worker.create({
      ...placement,
      workflowsPath,
      interceptors: { workflowModules: [workflowsPath] },
      bundlerOptions: { webpackConfigHook: withWorkerSdk },
      // A run keeps its version, so retrying after a bug can't help.
      workflowFailureErrorTypes: { '*': ['Error'] },
      maxCachedWorkflows: 100,
      // How long a run waits for a worker that was killed.
      stickyQueueScheduleToStartTimeout: '3 seconds',
    });
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}
