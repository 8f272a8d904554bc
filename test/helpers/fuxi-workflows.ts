import { ApplicationFailure, activityInfo, Context } from '@temporalio/activity';
import { TestWorkflowEnvironment } from '@temporalio/testing';
import { type PatchActivationCallback, Worker } from '@temporalio/worker';
import { packOverview } from '../../activities/fuxi/clean-up/pack-overview.ts';
import type { Activities } from '../../activities/index.ts';
import { ensureTemporalCli } from '../../infra/setup/temporal.ts';
import { workflowBundle } from '../../infra/temporal/workflow-bundle.ts';
import { DYNAMIC_CONFIG } from '../../infra/temporal-server/dev-server.ts';
import { silentLogger } from '../../services/base/log.ts';
import { DAYU_SEARCH_ATTRIBUTES } from '../../services/dayu/contract.ts';
import { UPGRADE_WAIT_MARKER, withVersionedNames } from '../../services/fuxi/activities-contract.ts';
import type { AttemptResult, BatchRequest, BatchResult } from '../../services/fuxi/batch-contract.ts';
import { type Container, FEITIAN_QUEUE, SEARCH_ATTRIBUTES, SIGNALS, tuboQueue } from '../../services/fuxi/contract.ts';
import type { FinishedTasks, PlannedJob } from '../../services/fuxi/core/plan/planned-job.ts';

/**
 * Runs the workflows on a real Temporal development server with stub activities: FuxiMaster grants a fixed set of containers, one per
 * node, and each test says what a batch does.
 */
export interface Stage {
  environment: TestWorkflowEnvironment;
  nodes: string[];
  /** The local activities of the current play, which the workflow worker runs. */
  steps: Partial<JobActivities>;
  close(): Promise<void>;
}

type JobActivities = Pick<Activities, 'claimRetry' | 'planJob' | 'readFacts' | 'publishJob' | 'cleanupJob' | 'exchange' | 'packOverview'>;

export type RunBatch = (request: BatchRequest, signal: AbortSignal) => Promise<BatchResult> | BatchResult;

export interface StagePlay {
  plan: PlannedJob;
  runBatch: RunBatch;
  /** Containers by node. @default one on each */
  containers?: number;
  /** How many containers a TaskMaster gets at most. @default as many as it wants */
  containersEach?: number;
  /** Called before a plan is returned. */
  onPlan?: () => void;
  onExchange?: (words: Parameters<Activities['exchange']>[0]) => void;
  /** Activities of workflows that run jobs. */
  more?: Partial<Activities>;
}

export interface Trace {
  batches: BatchRequest[];
  published: Parameters<Activities['publishJob']>[0][];
  cleaned: string[];
  /** What failed jobs keep for a retry. */
  kept: FinishedTasks[];
  exchanges: Parameters<Activities['exchange']>[0][];
}

export async function play<T>(
  stage: Stage,
  { plan, runBatch, containers = 1, containersEach = Number.POSITIVE_INFINITY, onPlan, onExchange, more }: StagePlay,
  act: (trace: Trace) => Promise<T>,
): Promise<{ result: T; trace: Trace }> {
  const { environment, nodes } = stage;
  const trace: Trace = { batches: [], published: [], cleaned: [], kept: [], exchanges: [] };
  const free: Container[] = nodes.flatMap((node) => Array.from({ length: containers }, (_, i) => ({ id: `${node}/${i}`, node })));
  const held = new Map<string, Container[]>();
  const granted = new Map<string, number>();
  let made = 0;

  const activities: JobActivities = {
    planJob: async () => {
      onPlan?.();
      return plan;
    },
    claimRetry: async () => ({}),
    publishJob: async (publication) => void trace.published.push(publication),
    cleanupJob: async ({ runId, finished }) => {
      trace.cleaned.push(runId);
      if (finished) trace.kept.push(finished);
    },
    packOverview,
    readFacts: async ({ indexes }) => ({ bytes: indexes.map(() => 64 << 20), preferred: indexes.map((i) => [i % 3]), nodes }),
    exchange: async (words) => {
      trace.exchanges.push(words);
      onExchange?.(words);
      const { task } = words;
      const key = `${words.taskRunId} ${task}`;
      for (const ended of words.ended ?? []) {
        free.push(...(held.get(`${words.taskRunId} ${ended}`) ?? []));
        held.delete(`${words.taskRunId} ${ended}`);
      }
      const mine = held.get(key) ?? [];
      const keeps = mine.filter((container) => words.holding.some((other) => other.id === container.id));
      for (const container of mine) if (!keeps.includes(container)) free.push({ ...container, id: `${container.node}/again-${made++}` });
      const wanted = Math.max(0, Math.min(words.want, containersEach) - keeps.length);
      const fitting = free.filter((container) => !words.avoid.includes(container.node)).slice(0, wanted);
      for (const container of fitting) free.splice(free.indexOf(container), 1);
      held.set(key, [...keeps, ...fitting]);
      if (fitting.length === 0) return {};
      const number = (granted.get(key) ?? 0) + 1;
      granted.set(key, number);
      await environment.client.workflow
        .getHandle(words.taskWorkflowId)
        .signal(SIGNALS.grant, { epoch: 'one', number, containers: fitting, task });
      return {};
    },
  };

  stage.steps = { ...activities, ...more };
  const { nativeConnection: connection } = environment;
  // A worker stops only after its activities, and a stub may wait for a step that its failed test never takes.
  let end = (): void => {};
  const ended = new Promise<never>((_, reject) => (end = () => reject(new Error('the play has ended'))));
  ended.catch(() => {});
  const workers = await Promise.all([
    Worker.create({ connection, taskQueue: FEITIAN_QUEUE, activities: withVersionedNames(stage.steps) }),
    ...nodes.map((node) =>
      Worker.create({
        connection,
        taskQueue: tuboQueue(node),
        maxHeartbeatThrottleInterval: 500,
        activities: {
          runBatch: async (request: BatchRequest): Promise<BatchResult> => {
            // On a busy computer, a batch can begin after its cancellation. A stub that waits for the signal would then never end.
            const signal = Context.current().cancellationSignal;
            signal.throwIfAborted();
            trace.batches.push(request);
            const beat = setInterval(() => Context.current().heartbeat({}), 500);
            try {
              const result = await Promise.race([runBatch(request, signal), ended]);
              const failed = result.results.find((attempt) => !attempt.ok);
              if (!failed || failed.ok) return result;
              throw ApplicationFailure.create({ nonRetryable: true, type: 'AttemptFailed', message: failed.message, details: [result] });
            } finally {
              clearInterval(beat);
            }
          },
        },
      }),
    ),
  ]);
  const running = workers.map((worker) => worker.run());
  try {
    return { result: await act(trace), trace };
  } finally {
    for (const worker of workers) worker.shutdown();
    end();
    await Promise.all(running);
  }
}

/** All plays share one workflow worker, which takes two seconds of CPU time to create. Activity workers are cheap, so each play has its own. */
export async function openStage(
  nodes = ['node-1', 'node-2', 'node-3'],
  patchActivationCallback: PatchActivationCallback = ({ patchId }) => patchId !== UPGRADE_WAIT_MARKER,
): Promise<Stage> {
  const { path } = await ensureTemporalCli();
  const extraArgs = Object.entries(DYNAMIC_CONFIG).flatMap(([key, value]) => ['--dynamic-config-value', `${key}=${value}`]);
  const environment = await TestWorkflowEnvironment.createLocal({ server: { executable: { type: 'existing-path', path }, extraArgs } });
  await environment.connection.operatorService.addSearchAttributes({
    namespace: 'default',
    searchAttributes: Object.fromEntries(
      Object.entries({ ...SEARCH_ATTRIBUTES, ...DAYU_SEARCH_ATTRIBUTES }).map(([name, type]) => [name, type === 'INT' ? 3 : 2]),
    ),
  });
  const worker = await Worker.create({
    connection: environment.nativeConnection,
    taskQueue: FEITIAN_QUEUE,
    workflowBundle: await workflowBundle(silentLogger),
    activities: {
      default: (...args: unknown[]) =>
        (stage.steps[activityInfo().activityType.replace(/^\w+Containers$/, 'exchange') as 'planJob'] as (...args: unknown[]) => unknown)(
          ...args,
        ),
    },
    patchActivationCallback,
    sinks: { tubo: { cancelBatch: { fn() {} } } },
    enableNonLocalActivities: false,
  });
  const running = worker.run();
  const close = async (): Promise<void> => {
    worker.shutdown();
    await running;
    await environment.teardown();
  };
  const stage: Stage = { environment, nodes, steps: {}, close };
  return stage;
}

/** Every attempt of a batch succeeds. */
export const succeed: RunBatch = ({ attempts }) => ({
  results: attempts.map(
    ({ instance, attempt }): AttemptResult => ({
      instance,
      attempt,
      ok: true,
      ms: 100,
      bytesIn: 10,
      bytesOut: 5,
      recordsIn: 2,
      recordsOut: 1,
    }),
  ),
});
