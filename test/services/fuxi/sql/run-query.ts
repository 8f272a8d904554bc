import type { BatchResult } from '../../../../services/fuxi/batch-contract.ts';
import { attemptPath, jobDirectory, outputDirectory } from '../../../../services/fuxi/contract.ts';
import { parseJob } from '../../../../services/fuxi/core/document/document.ts';
import { encodeProgram } from '../../../../services/fuxi/core/document/encoding.ts';
import type { Job } from '../../../../services/fuxi/core/document/job.ts';
import { queryTasks } from '../../../../services/fuxi/core/document/query-tasks.ts';
import type { PlannedJob } from '../../../../services/fuxi/core/plan/planned-job.ts';
import { taskInputOf, taskOutputOf } from '../../../../services/fuxi/core/plan/task-io.ts';
import { QUERIES_DIRECTORY, type QueryPlan } from '../../../../services/fuxi/query-contract.ts';
import { type NodeUnderTest, okay, type TestJob } from '../runner/node-under-test.ts';

export interface QueryRun {
  /** Runs one stage, with the outputs of the earlier ones. */
  run(stage: string, options?: { instances?: number[]; attempt?: number; memoryMiB?: number; signal?: AbortSignal }): Promise<BatchResult>;
  /** Where an instance has written. */
  pathOf(stage: string, instance: number, attempt?: number): string;
  /** The files of the last stage. */
  result(): Promise<Buffer[]>;
}

/** Runs stages of a query on a node, as the job for them does. */
export async function startQuery(
  { pangu, job: newJob }: Pick<NodeUnderTest, 'pangu' | 'job'>,
  plan: QueryPlan,
  format: 'csv' | 'json' | 'parquet' = 'json',
): Promise<QueryRun> {
  const testJob: TestJob = await newJob();
  const { runId } = testJob;
  const path = `pangu://${pangu.cluster}${QUERIES_DIRECTORY}/${runId}/plan.json`;
  await pangu.writeFile(path, JSON.stringify(plan), { parents: true });
  const result = { filePattern: `pangu://${pangu.cluster}/results/${runId}`, format };
  const parsed = parseJob({ name: 'query', ...queryTasks(plan, path, result) });
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.problems));
  const { job } = parsed;
  const planned = plannedFor(job, runId);
  const instancesOf = (stage: string): number[] => Array.from({ length: planned.tasks[stage]!.instances }, (_, i) => i);
  const attempts = new Map<string, number>();
  const winners = (stage: string) => {
    const others = instancesOf(stage).flatMap((i) => (attempts.has(`${stage} ${i}`) ? [[i, attempts.get(`${stage} ${i}`)!] as const] : []));
    return { instances: instancesOf(stage).length, first: 1, exceptions: Object.fromEntries(others) };
  };
  const pathOf = (stage: string, instance: number, attempt = attempts.get(`${stage} ${instance}`) ?? 1): string =>
    attemptPath(outputDirectory(runId, stage, 0), instance, attempt);
  for (const stage of job.order) await pangu.mkdir(`${jobDirectory(runId)}/${stage}`, { recursive: true });
  return {
    async run(stage, { instances = instancesOf(stage), attempt = 1, memoryMiB = 256, signal } = {}) {
      const task = job.tasks[stage]!;
      const input = taskInputOf({ runId, job, planned }, task, winners);
      const output = taskOutputOf({ runId, job, planned }, task);
      const tried = instances.map((instance) => ({ instance, attempt }));
      const results = await testJob.run({
        task: stage,
        program: encodeProgram(task.program),
        input,
        output,
        instances: tried,
        memoryMiB,
        signal,
      });
      for (const { instance, ok } of results.results) if (ok && attempt > 1) attempts.set(`${stage} ${instance}`, attempt);
      return results;
    },
    pathOf,
    async result() {
      const last = plan.stages.at(-1)!.name;
      return Promise.all(instancesOf(last).map((instance) => pangu.readFile(pathOf(last, instance))));
    },
  };
}

function plannedFor(job: Job, runId: string): PlannedJob {
  const none = { bytes: [], preferred: [], nodes: [], inputBytes: 0, inputFiles: 0 };
  const tasks = Object.entries(job.tasks).map(([name, task]) => [name, { ...none, instances: task.instances as number }]);
  return { runId, tasks: Object.fromEntries(tasks) };
}

/** Runs all stages, one after the other. @returns the rows of the result */
export async function runQuery(
  node: Pick<NodeUnderTest, 'pangu' | 'job'>,
  plan: QueryPlan,
  options?: { memoryMiB?: number },
): Promise<Record<string, unknown>[]> {
  const query = await startQuery(node, plan);
  for (const { name } of plan.stages) okay(await query.run(name, options));
  return (await query.result()).flatMap((part) =>
    String(part)
      .split('\n')
      .filter(Boolean)
      .map((row) => JSON.parse(row)),
  );
}
