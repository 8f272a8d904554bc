import type { WorkflowHandle } from '@temporalio/client';
import { expect } from 'vitest';
import { promotionOf, resultOf, startUndo } from '../../../infra/operations/trials.ts';
import { failureOf, openCluster, type TestCluster } from '../../helpers/cluster.ts';
import { shortJobs } from '../../helpers/short-jobs.ts';
import { pythonPackages } from '../../services/odps/postgres/python-packages.ts';

export const openSmallCluster = (): Promise<TestCluster> => openCluster({ nodes: 1, cpuPerNode: 4, memoryMiBPerNode: 6_144 });

/** A directory for PYTHONPATH, which outlasts the run. A task that uses it saves the install of its default libraries. */
export const dbtPackages = (): Promise<string> => pythonPackages('dbt-core<1.12', 'dbt-duckdb', 'dlt', 'duckdb>=1.5,<1.6');

export const projectFile = (name: string, more = ''): string => `name: ${name}\nprofile: ${name}\n${more}`;

/** The fields of a job whose files are a project of the same name. */
export const project = (name: string, files: Record<string, string>) => ({
  name,
  files: { 'dbt_project.yml': projectFile(name), ...files },
});
export const table = (select: string, config = ''): string => `{{ config(materialized='table', ${config}) }} ${select}`;
export const sources = (schema: string, ...names: string[]): string =>
  JSON.stringify({ sources: [{ name: schema, tables: names.map((name) => ({ name })) }] });

export async function succeeded(handle: WorkflowHandle): Promise<WorkflowHandle> {
  await handle.result().catch(async () => expect.fail((await failureOf(handle)).message));
  return handle;
}

export function dbtJobs(cluster: () => TestCluster, name?: string) {
  const jobs = shortJobs(cluster, name);
  return {
    ...jobs,
    async promote(trial: WorkflowHandle): Promise<WorkflowHandle> {
      const promotion = await promotionOf(cluster().temporal, await trial.describe());
      return succeeded(await cluster().submit(promotion, trial.workflowId));
    },
    undo: async (run: WorkflowHandle) => resultOf(await startUndo(cluster().temporal, await run.describe())),
    versionOf: async (table: string) => Number((await jobs.sql(`show versions ${table}`)).at(-1)![0]),
    /** `table` or `view`, by the full name of each relation in these schemas. */
    async kindsIn(...schemas: string[]): Promise<Record<string, string>> {
      const rows = await jobs.sql(
        `select table_schema || '.' || table_name, if(table_type = 'VIEW', 'view', 'table') from information_schema.tables
         where table_schema in ('${schemas.join("', '")}')`,
      );
      return Object.fromEntries(rows);
    },
  };
}
