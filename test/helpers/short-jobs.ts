import type { WorkflowHandle } from '@temporalio/client';
import { newId } from '../../services/base/ids.ts';
import type { Decision, JobResult } from '../../services/fuxi/progress-contract.ts';
import { odpsService } from '../../services/odps/contract.ts';
import { failureOf, progressOf, resultOf, type TestCluster } from './cluster.ts';

/** Shorthands for tests that run jobs in the short form. `more` are further fields of the document. Jobs of one `name` share their history. */
export function shortJobs(cluster: () => TestCluster, name = 'short') {
  const start = (tasks: object, more: object = {}): Promise<WorkflowHandle> => cluster().submit({ name, tasks, ...more }, newId('short'));
  return {
    start,
    run: async (tasks: object, more?: object): Promise<JobResult> => {
      const handle = await start(tasks, more);
      return resultOf(handle).catch(async () => Promise.reject(new Error((await failureOf(handle)).message)));
    },
    fail: async (tasks: object, more?: object) => failureOf(await start(tasks, more)),
    /** Runs a job. @returns its notes, one on each line */
    async notes(tasks: object, more?: object): Promise<string> {
      const handle = await start(tasks, more);
      await resultOf(handle).catch(async () => Promise.reject(new Error((await failureOf(handle)).message)));
      return ((await progressOf(handle)).notes ?? []).join('\n');
    },
    put: (path: string, text: string) => cluster().pangu.writeFile(path, text, { parents: true }),
    why: async (handle: WorkflowHandle, rule: string): Promise<string[]> =>
      (await handle.query<Decision[]>('why')).filter((decision) => decision.rule === rule).map(({ because }) => because),
    /** The rows of a statement of the SQL service. */
    async sql(sql: string): Promise<unknown[][]> {
      const rows: unknown[][] = [];
      for await (const part of cluster().kuafu.service(odpsService, 'nuwa://local/odps/').query({ sql })) rows.push(...part.body.rows);
      return rows;
    },
    exists: (path: string): Promise<boolean> =>
      cluster()
        .pangu.stat(path)
        .then(
          () => true,
          () => false,
        ),
  };
}

export const sh = (script: string, more: object = {}) => ({ command: ['sh', '-c', script], ...more });

export const query = (sql: string, more: object = {}) => ({ run: { sql }, ...more });
