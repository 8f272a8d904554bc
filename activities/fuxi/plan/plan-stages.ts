import { inParallel } from '../../../services/base/in-parallel.ts';
import { isObjectPath } from '../../../services/datasets/core/object-path.ts';
import { isSharedDirectoryPath } from '../../../services/datasets/core/shared-path.ts';
import { storedPathOf } from '../../../services/datasets/files-contract.ts';
import { shuffleSourcesOf } from '../../../services/fuxi/core/document/inputs.ts';
import type { Task } from '../../../services/fuxi/core/document/job.ts';
import type { PlannedTask } from '../../../services/fuxi/core/plan/planned-job.ts';
import { type InputFile, instanceInputsOf, type Range } from '../../../services/fuxi/core/plan/splits.ts';
import { rangesOfPart, stageProblem, tablesOfStage } from '../../../services/fuxi/core/plan/stage-part.ts';
import { isSizedLate } from '../../../services/fuxi/core/plan/stage-shares.ts';
import type { QueryPlan, QueryTablePlan } from '../../../services/fuxi/query-contract.ts';
import type { PanguClient } from '../../../services/pangu/contract.ts';
import { heartbeat } from '../../heartbeats.ts';
import { refuse } from '../failures.ts';
import { LOCATE_CONCURRENCY, locateChunks } from '../inputs/find-input.ts';

/**
 * Part of planning a job: plans the tasks that each run one stage of a distributed SQL query. ODPS has written the query's plan to Pangu; this checks
 * that the tasks match it, and finds the nodes that hold the input of each instance. Only Pangu files have such nodes, unlike OSS objects and files
 * in a directory that all nodes mount. Failures: InvalidJob.
 */
export async function planStages(pangu: PanguClient, tasks: readonly Task[]): Promise<Map<string, PlannedTask>> {
  const plans = new Map<string, QueryPlan>();
  const located = new Map<QueryTablePlan, InputFile['chunks'][]>();
  const planned = new Map<string, PlannedTask>();
  for (const { name, program, instances, inputs } of tasks) {
    if (program.kind !== 'query') continue;
    const path = program.plan;
    const plan = plans.get(path) ?? (JSON.parse(String(await pangu.readFile(path))) as QueryPlan);
    plans.set(path, plan);
    const problem = stageProblem(plan, program.stage, instances, shuffleSourcesOf({ inputs }));
    if (problem) throw refuse('InvalidJob', `task ${name} can't run ${program.stage} of ${path}: ${problem}`);
    const stage = plan.stages.find((each) => each.name === program.stage)!;
    const tables = tablesOfStage(plan, stage);
    for (const table of tables) if (!located.has(table)) located.set(table, await locateFiles(pangu, table));

    const files = tables.flatMap((table) => located.get(table)!.map((chunks) => ({ chunks })));
    const ranges = Array.from({ length: instances as number }, (_, instance) => {
      let filesBefore = 0;
      return tables.flatMap((table) => {
        const firstFile = filesBefore;
        filesBefore += table.files.length;
        return rangesOfPart(table, stage, instance).map(([file, offset, length]): Range => [firstFile + file, offset, length]);
      });
    });
    planned.set(name, {
      ...instanceInputsOf(files, ranges),
      instances: instances as number,
      inputBytes: tables.flatMap(({ sizes }) => sizes).reduce((sum, size) => sum + size, 0),
      inputFiles: files.length,
      ...(isSizedLate(plan, stage) && { isSizedLate: true }),
    });
  }
  return planned;
}

async function locateFiles(pangu: PanguClient, { files, versions, sizes }: QueryTablePlan): Promise<InputFile['chunks'][]> {
  const chunks: InputFile['chunks'][] = files.map(() => []);
  await inParallel(files.entries(), LOCATE_CONCURRENCY, async ([i, planned]) => {
    const path = storedPathOf(planned, versions?.[i]);
    if (!isObjectPath(path) && !isSharedDirectoryPath(path) && sizes[i]! > 0) chunks[i] = await locateChunks(pangu, path);
    heartbeat(path);
  });
  return chunks;
}
