import type { z } from 'zod';
import type { TableFormat } from '../../../datasets/contract.ts';
import type { QueryPlan, QueryStage } from '../../query-contract.ts';
import { instancesOfStage } from '../plan/stage-part.ts';
import type { jobSchema } from './document-schema.ts';

type Document = z.input<typeof jobSchema>;
type Task = Document['tasks'][string];
type Pipe = NonNullable<Document['pipes']>[number];

export interface QueryDestination {
  filePattern: string;
  format: TableFormat;
  overwrite?: boolean;
}

/** The upstream stages that a stage of a distributed SQL query reads, each with its kind of shuffle. */
export function upstreamStages({ reads }: QueryStage): { name: string; by: 'broadcast' | 'hash' }[] {
  const read = Object.values(reads).flatMap((each) => ('stage' in each ? [each] : []));
  const isBroadcast = (name: string): boolean => read.some(({ stage, rows }) => stage === name && rows === 'all');
  return [...new Set(read.map(({ stage }) => stage))].map((name) => ({ name, by: isBroadcast(name) ? 'broadcast' : 'hash' }));
}

/** Builds the tasks and pipes of a job document that runs a query plan, with one task per stage. `path` is the plan's path in Pangu. */
export function queryTasks(
  plan: QueryPlan,
  path: string,
  result: QueryDestination,
  resources: Task['resources'] = {},
): { tasks: Record<string, Task>; pipes: Pipe[] } {
  const { stages } = plan;
  const tasks = stages.map((stage): [string, Task] => {
    const run = { operator: 'query', options: { plan: path, stage: stage.name } };
    return [stage.name, { run, instances: instancesOfStage(plan, stage), resources }];
  });
  const pipes = stages.flatMap((stage) =>
    upstreamStages(stage).map(
      ({ name, by }): Pipe => ({
        source: { accessPoint: `${name}:output` },
        destination: { accessPoint: `${stage.name}:input` },
        shuffle: by,
      }),
    ),
  );
  const last: Pipe = { source: { accessPoint: `${stages.at(-1)!.name}:output` }, destination: result };
  return { tasks: Object.fromEntries(tasks), pipes: [...pipes, last] };
}
