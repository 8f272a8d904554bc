import { expect } from 'vitest';
import type { MirroredTable } from '../../services/fuxi/mirror-contract.ts';
import { failureOf, progressOf, type TestCluster } from './cluster.ts';
import { shortJobs } from './short-jobs.ts';

/** A task that mirrors a schema of the connection `shop` into the SQL schema of the same name. */
export const mirrorOf = (schema: string, input: object = {}, more: object = {}) => ({
  input: { connection: 'shop', tables: `${schema}.*`, ...input },
  output: { schema },
  ...more,
});

export function mirrorJobs(cluster: () => TestCluster) {
  const jobs = shortJobs(cluster);
  /** Runs a job whose task `copy` is a mirror. `tables` are by their names without the schema. */
  async function mirror(tasks: object, more?: object) {
    const handle = await jobs.start(tasks, more);
    await handle.result().catch(async () => expect.fail((await failureOf(handle)).message));
    const progress = await progressOf(handle);
    const tables: Record<string, MirroredTable> = Object.fromEntries(
      progress.mirrors!.copy!.map((each) => [each.table.split('.').at(-1), each]),
    );
    return { handle, progress, tables, warnings: progress.warnings!.join('\n') };
  }
  const versionOf = async (table: string) => Number((await jobs.sql(`show versions ${table}`)).at(-1)![0]);
  return { ...jobs, mirror, versionOf };
}
