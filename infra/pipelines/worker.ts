import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Worker, type WorkerOptions } from '@temporalio/worker';

type Placement = Pick<WorkerOptions, 'connection' | 'namespace' | 'taskQueue' | 'workerDeploymentOptions'>;

/** Creates a worker for a compiled pipeline, which it bundles with this installation's Temporal SDK. */
export async function createPipelineWorker(code: string, placement: Placement): Promise<Worker> {
  const directory = await mkdtemp(join(tmpdir(), 'feitian-pipeline-'));
  try {
    const workflowsPath = join(directory, 'pipeline.js');
    await writeFile(workflowsPath, code);
    await writeFile(join(directory, 'package.json'), '{}');
    const packages = createRequire(import.meta.url).resolve.paths('@temporalio/workflow')!;
    return await Worker.create({
      ...placement,
      workflowsPath,
      interceptors: { workflowModules: [workflowsPath] },
      bundlerOptions: {
        webpackConfigHook(config) {
          // Search this installation's packages first: the default `node_modules` could resolve to an unrelated one above the temporary directory.
          config.resolve!.modules!.splice(-1, 0, ...packages);
          return config;
        },
      },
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
