import { decodeJob, type EncodedJob } from '../../../services/fuxi/core/document/encoding.ts';
import { sqlTablesOf } from '../../../services/fuxi/core/document/inputs.ts';
import { ownerOf } from '../../../services/fuxi/core/document/job.ts';
import { upstreamOf } from '../../../services/fuxi/core/document/task-graph.ts';
import { schemaOfTable } from '../../../services/fuxi/mirror-contract.ts';
import { stagingDirectory } from '../../../services/fuxi/tables-contract.ts';
import { jobTableName } from '../../../services/odps/core/table-name.ts';
import { admitJob } from '../admit/admit-job.ts';
import type { FuxiServices } from '../services.ts';

interface FailedJob {
  runId: string;
  job: EncodedJob;
  /** Absent if the job has failed while it was planned or published. Then all its tasks count. */
  task?: string | undefined;
  /** The job's mirrors whose copies are staged. */
  mirrors: string[];
}

/** The activity that lists the columns whose type a value has decided, in the copies that a task's rows come from. Failures: those of `admitJob`. */
export function createFindInferredTypes(services: FuxiServices) {
  return async function findInferredTypes({ runId, job: encoded, task, mirrors }: FailedJob): Promise<string[]> {
    const job = decodeJob(encoded);
    // The sentences show values, so the submitter must be allowed to read these tables.
    const { tasks } = (await admitJob(services, job, job)).resolved;
    const failed = task && [task, ownerOf(task)].find((name) => Object.hasOwn(tasks, name));
    const readers = failed ? upstreamOf(tasks, failed) : Object.values(tasks);
    const tables = new Set(readers.flatMap(sqlTablesOf).map(([, { sqlTable }]) => jobTableName(sqlTable)));
    const directories = mirrors.map((name) => stagingDirectory(runId, name));
    const sentences: string[] = [];
    for (const schema of new Set([...tables].map(schemaOfTable))) {
      const states = await services.sqlTables.mirrors.readStates(schema, directories);
      const columns = states.filter(({ name }) => tables.has(name)).flatMap(({ oddColumns = [] }) => oddColumns);
      sentences.push(...columns.map(({ sentence }) => sentence));
    }
    return sentences;
  };
}
