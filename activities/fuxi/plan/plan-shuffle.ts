/** Part of planning a job: chooses the number of instances of a task that reads a shuffle. */
import { quantity } from '../../../services/base/units.ts';
import { isOperator, rangesDirectory } from '../../../services/fuxi/contract.ts';
import { shuffleBetween, type Task } from '../../../services/fuxi/core/document/job.ts';
import type { PlannedTask } from '../../../services/fuxi/core/plan/planned-job.ts';
import { refuse } from '../failures.ts';
import type { FuxiServices } from '../services.ts';

/** The fields of a shuffle's upstream task that are needed to plan its readers. */
export type ShuffleWriter = Pick<Task, 'name' | 'output'> & Pick<PlannedTask, 'instances' | 'inputBytes'>;

/** Failures: InvalidJob. */
export async function planShuffle(services: FuxiServices, runId: string, task: Task, sources: readonly ShuffleWriter[]): Promise<number> {
  if (sources.some((source) => shuffleBetween(source, task.name) === 'range'))
    await services.pangu.mkdir(rangesDirectory(runId, task.name), { recursive: true });
  const pairedSource = sources.find((source) => shuffleBetween(source, task.name) === 'one-to-one');
  if (pairedSource) return sameInstances(task, pairedSource);
  if (task.instances !== 'auto') return task.instances;
  const bytes = sources.reduce((sum, { inputBytes }) => sum + inputBytes, 0);
  return isOperator(task.program) ? rangeCountFor(bytes) : await containersThatFit(services, task);
}

function sameInstances(task: Task, { name, instances }: ShuffleWriter): number {
  if (task.instances === 'auto' || task.instances === instances) return instances;
  const why = `reads ${name} "one-to-one", which has ${quantity(instances, 'instance')}`;
  throw refuse('InvalidJob', `task ${task.name} has "instances": ${task.instances}, but ${why}; leave out its "instances"`);
}

/** Most instances that `auto` chooses. In a shuffle, each source instance writes a part for each target instance, so more rarely pay off. */
const AUTO_INSTANCES_MAX = 500;
/** Input bytes that one instance can merge within the memory of a default container. */
const INSTANCE_MERGE_BYTES = 64 << 20;

const rangeCountFor = (bytes: number): number => Math.min(AUTO_INSTANCES_MAX, Math.max(1, Math.ceil(bytes / INSTANCE_MERGE_BYTES)));

/** The number of instances that could run at the same time, so that a shuffle without a given number of instances uses the whole cluster. */
async function containersThatFit({ fuxiMaster }: FuxiServices, task: Task): Promise<number> {
  const { nodes } = await fuxiMaster.nodes({});
  const fit = nodes.map(({ cpu, memoryMiB }) => Math.floor(Math.min(cpu / task.resources.cpu, memoryMiB / task.resources.memoryMiB)));
  const together = fit.reduce((sum, count) => sum + count, 0);
  return Math.min(AUTO_INSTANCES_MAX, Math.max(1, together));
}
