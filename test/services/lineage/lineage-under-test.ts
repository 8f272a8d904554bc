import { createHash } from 'node:crypto';
import { MockActivityEnvironment } from '@temporalio/testing';
import type { InputServices } from '../../../activities/fuxi/inputs/find-input.ts';
import { findTaskInputs, type TaskInputs } from '../../../activities/fuxi/inputs/find-task-inputs.ts';
import { createCompareLoads } from '../../../activities/fuxi/publish/compare-loads.ts';
import type { PublishRequest } from '../../../activities/fuxi/publish/publish-job.ts';
import { recordInputs } from '../../../activities/fuxi/record/observe-inputs.ts';
import { lineageStorage } from '../../../infra/roles/lineage-storage.ts';
import { newId } from '../../../services/base/ids.ts';
import { attemptPath, taskDirectory } from '../../../services/fuxi/contract.ts';
import { sqlSource } from '../../../services/fuxi/core/document/inputs.ts';
import type { Task } from '../../../services/fuxi/core/document/job.ts';
import type { TableDestination } from '../../../services/fuxi/tables-contract.ts';
import type { ComparedLoad } from '../../../services/fuxi/writes-contract.ts';
import type { LineageClient } from '../../../services/lineage/client.ts';
import type { Output, Run } from '../../../services/lineage/contract.ts';
import { describeReason } from '../../../services/lineage/core/describe-reason.ts';
import { isPath } from '../../../services/lineage/core/locations.ts';
import { implementLineage } from '../../../services/lineage/handlers.ts';
import { createFindUnchangedLoad } from '../../../services/lineage/unchanged-load.ts';
import { filesHandlers } from '../../../services/oss/files/handlers.ts';
import { startPublishing } from '../../activities/fuxi/publishing-under-test.ts';

export type LineageUnderTest = Awaited<ReturnType<typeof startLineage>>;
type Target = Output & Pick<TableDestination, 'key' | 'append'>;
type Location = Target | string;

const asOutput = (given: Location): Target => (typeof given === 'string' ? { location: given } : given);

/** Lineage with the real activities that plan and publish. The test takes the part of the workflow and of the tasks. */
export async function startLineage() {
  const jobs = await startPublishing({ processes: ['pangu-master'] });
  const { pangu, db, sqlTables } = jobs;
  const sql = { hasArchive: async () => false };
  const services = { pangu, sql, sqlTables, ossFiles: filesHandlers({ store: jobs.objects }) } as unknown as InputServices;
  const compareLoads = createCompareLoads({
    pangu,
    sqlTables,
    sql: undefined as never,
    findUnchangedLoad: createFindUnchangedLoad(db, lineageStorage),
  });
  const { handlers } = implementLineage(db, lineageStorage, 'local');

  /** The service for a caller who may read the resources that match. */
  function serviceFor(readable: RegExp): LineageClient {
    const caller = { refusal: (_: string, resource: string) => (readable.test(resource) ? undefined : 'no right') };
    const calls = Object.entries(handlers as Record<string, (request: unknown, call: unknown) => unknown>);
    return Object.fromEntries(
      calls.map(([name, call]) => [name, (request: unknown) => call(request, { caller })]),
    ) as unknown as LineageClient;
  }

  /** Runs a job that writes `value` to each output, up to its publication. */
  async function prepare(
    job: string,
    inputs: Location[],
    outputs: Location[],
    value: number,
    more: Partial<Run> = {},
  ): Promise<PublishRequest> {
    const [runId, startedAtMs] = [newId(), Date.now()];
    const sources = inputs
      .map(asOutput)
      .map(({ location, partition }) =>
        isPath(location) ? { kind: 'files', files: [{ filePattern: location }] } : sqlSource({ sqlTable: location, partition }),
      );
    const reader = {
      name: 'read',
      program: { kind: 'module', module: '' },
      inputs: { ...sources.map((source) => ({ kind: 'table', source })) },
    } as unknown as Task;
    const found = (await new MockActivityEnvironment().run(findTaskInputs, services, reader)) as TaskInputs;
    const run = {
      job,
      quotaGroup: 'default',
      workflowId: job,
      runId,
      date: '2026-03-14T00:00',
      period: '2026-03-14',
      isDated: true,
      parameters: {},
      ...more,
    };
    const tasks = { read: { predecessors: [], inputs: (await recordInputs(pangu, runId, found)).inputs } };
    const request: Required<Omit<PublishRequest, 'cursors'>> = {
      runId,
      publications: [],
      tables: [],
      lineage: { run, startedAtMs, tasks, loads: [] },
    };
    for (const { location, ...how } of outputs.map(asOutput)) {
      const [task, winners] = [newId(), { instances: 1, first: 1, exceptions: {} }];
      request.lineage.tasks[task] = { predecessors: ['read'] };
      const file = await pangu.open(attemptPath(taskDirectory(runId, task), 0, 1), 'w', { parents: true });
      await file.write(Buffer.from(String(value)));
      await file.close({ digest: `${createHash('sha256').update(String(value)).digest('base64url').slice(0, 22)}.1` });
      if (isPath(location)) {
        request.publications.push({ task, directory: location, overwrite: true, winners });
        continue;
      }
      const destination = { table: location, ...how };
      const loads = [{ table: { task, position: 0, winners }, destination }];
      const [load] = (await new MockActivityEnvironment().run(compareLoads, { runId, loads })) as ComparedLoad[];
      request.lineage.loads.push(load!);
      if (load!.unchanged) continue;
      const loaded = await jobs.load(runId, destination, `select ${value} as n where n >= 0`);
      // No task removes the replaced rows, so only a merge into a new table works here.
      request.tables.push(how.key ? await sqlTables.beginMerge(loaded, () => 1) : loaded);
    }
    return request;
  }

  const service = serviceFor(/./);
  return {
    ...jobs,
    service,
    serviceFor,
    prepare,
    run: async (...args: Parameters<typeof prepare>) => jobs.publish(await prepare(...args)),
    write: (path: string) => pangu.writeFile(path, newId(), { parents: true }),
    states: async (job: string): Promise<string[]> =>
      (await service.recordsOfJob({ job })).records.map(({ freshness, reasons }) => [freshness, ...reasons.map(describeReason)].join(': ')),
  };
}
