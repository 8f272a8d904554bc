import { mkdtemp, readdir, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import type { Client, WorkflowFailedError, WorkflowHandle } from '@temporalio/client';
import { type ClusterHandle, type ClusterInfo, deleteClusterData, startCluster } from '../../infra/cluster/launch.ts';
import { commandIdentity } from '../../infra/connect/identity.ts';
import { askNuwaServers, groupViewOf } from '../../infra/connect/nuwa-group.ts';
import { asAddress, withDirectRpc } from '../../infra/connect/nuwa-servers.ts';
import { temporalConfig } from '../../infra/connect/temporal.ts';
import { clusterLayoutOf } from '../../infra/directory/layout.ts';
import { connectClient } from '../../infra/temporal/connect.ts';
import { newId } from '../../services/base/ids.ts';
import { DAYU_MASTER_SERVICE } from '../../services/dayu/contract.ts';
import { dayuMasterService } from '../../services/dayu/master-contract.ts';
import { FEITIAN_QUEUE } from '../../services/fuxi/contract.ts';
import { KEPT_DIRECTORY } from '../../services/fuxi/core/reuse/kept-outputs.ts';
import type { JobProgress, JobResult } from '../../services/fuxi/progress-contract.ts';
import type { KuafuClient, ServiceClient } from '../../services/kuafu/contract.ts';
import { joinCluster } from '../../services/nuwa/client.ts';
import type { NuwaClient } from '../../services/nuwa/contract.ts';
import { createPangu } from '../../services/pangu/client.ts';
import type { PanguClient } from '../../services/pangu/contract.ts';
import { type RealTemporal, startRealTemporal } from './real-temporal.ts';
import { sortedLines } from './word-count.ts';

/** A whole local cluster of real processes in a directory of its own, with clients of all it serves. With one Nuwa server unless told otherwise. */
export interface TestCluster {
  dir: string;
  cluster: ClusterHandle;
  temporal: Client;
  /** Set with FEITIAN_TEST_TEMPORAL=real, which replaces the development server with two production servers. */
  realTemporal?: RealTemporal;
  pangu: PanguClient;
  nuwa: NuwaClient;
  kuafu: KuafuClient;
  dayuMaster: ServiceClient<typeof dayuMasterService>;
  submit(document: unknown, workflowId?: string): Promise<WorkflowHandle>;
  /** A rollout of the example service; `more` are fields of its document. */
  rollOut(version: string, more?: object, workflowId?: string): Promise<WorkflowHandle>;
  stop(): Promise<void>;
}

/** By default, roles share processes as with `feitian up --together`, which halves the start time. Tests that kill or count single roles turn that off. */
export async function openCluster(
  options: Partial<Parameters<typeof startCluster>[0]> = {},
  hasRealTemporal: boolean = process.env.FEITIAN_TEST_TEMPORAL === 'real',
): Promise<TestCluster> {
  const dir = options.dir ?? (await mkdtemp(join(tmpdir(), 'feitian-test-')));
  // A cluster drops NODE_OPTIONS, but `perf` needs this one to name functions.
  const env = process.env.NODE_OPTIONS === '--perf-basic-prof' ? { NODE_OPTIONS: process.env.NODE_OPTIONS } : {};
  const realTemporal = hasRealTemporal ? await startRealTemporal() : undefined;
  const started = await startCluster({
    nuwaServers: 1,
    together: true,
    ...options,
    env: { ...env, ...realTemporal?.env, ...options.env },
    dir,
    attached: true,
  });
  const cluster = realTemporal?.attach(started) ?? started;
  const { info } = cluster;
  const temporal = await connectClient(info.secure ? await temporalConfig(dir, info) : info.temporal);
  const member = await joinAsAdmin(info, 'test');
  const pangu = createPangu({ cluster: info.name, kuafu: member.kuafu, nuwa: member.nuwa });
  return {
    dir,
    cluster,
    temporal,
    realTemporal,
    pangu,
    nuwa: member.nuwa,
    kuafu: member.kuafu,
    dayuMaster: member.kuafu.service(dayuMasterService, `nuwa://${info.name}/${DAYU_MASTER_SERVICE}/`),
    rollOut: (version, more = {}, workflowId = newId('rollout')) =>
      temporal.workflow.start('dayuRollout', {
        taskQueue: FEITIAN_QUEUE,
        workflowId,
        args: [{ application: 'hello', version, gate: { bakeMs: 500, healthyWithinMs: 60_000 }, ...more }],
      }),
    submit: (document, workflowId = newId('job')) =>
      temporal.workflow.start('fuxiJob', { taskQueue: FEITIAN_QUEUE, workflowId, args: [document] }),
    async stop() {
      await pangu.close();
      await member.leave();
      await temporal.connection.close();
      await cluster.stop();
      await realTemporal?.stop();
      if (options.dir) return;
      await deleteClusterData(dir);
      await rm(dir, { recursive: true, force: true }); // what the test put beside it
    },
  };
}

/** All test processes have one share of the CPU together, so they may stall for longer than the default TTL. */
const SESSION_TTL_MS = 30_000;

/** A member of a local cluster that may do everything. */
export async function joinAsAdmin(info: ClusterInfo, creator: string): ReturnType<typeof joinCluster> {
  return await joinCluster({
    cluster: info.name,
    nuwa: info.nuwa.kuafu,
    creator,
    ttlMs: SESSION_TTL_MS,
    identity: await commandIdentity(info),
  });
}

/** The name of the Nuwa server that leads, once one does. */
export async function nuwaLeader(info: ClusterInfo): Promise<string> {
  const { nuwa } = info;
  return await withDirectRpc(await commandIdentity(info), async (kuafu) => {
    for (;;) {
      const { leader } = groupViewOf(
        await askNuwaServers(
          kuafu,
          nuwa.kuafu.map((address) => asAddress(address)),
        ),
      );
      if (leader !== undefined) return leader;
      await delay(20);
    }
  });
}

/** The bearer token for HTTP requests to a local cluster. */
export const httpTokenOf = ({ dir }: Pick<TestCluster, 'dir'>): Promise<string> => readFile(clusterLayoutOf(dir).httpTokenFile, 'utf8');

export const resultOf = (handle: WorkflowHandle): Promise<JobResult> => handle.result() as Promise<JobResult>;
export const progressOf = (handle: WorkflowHandle): Promise<JobProgress> => handle.query<JobProgress>('progress');

/** How a job failed: the type and message that a client and the Web UI see. */
export async function failureOf(handle: WorkflowHandle): Promise<{ type: string; message: string }> {
  try {
    await handle.result();
  } catch (error) {
    const { cause } = error as WorkflowFailedError;
    return cause as Error & { type: string };
  }
  throw new Error('the job succeeded');
}

/** The lines of all part files of a directory, sorted. */
export async function outputLines(pangu: PanguClient, directory: string): Promise<string[]> {
  const files: Buffer[] = [];
  for await (const { path } of pangu.readdir(directory)) files.push(await pangu.readFile(path));
  return sortedLines(files);
}

/** Running processes of a job's attempts, found by their environment (Linux only). */
export async function processesOf(workflowId: string): Promise<string[]> {
  const found: string[] = [];
  for (const pid of await readdir('/proc').catch(() => [])) {
    if (!/^\d+$/.test(pid)) continue;
    const environment = await readFile(`/proc/${pid}/environ`, 'latin1').catch(() => ''); // gone, or somebody else's
    if (environment.split('\0').includes(`FEITIAN_JOB=${workflowId}`)) found.push(pid);
  }
  return found;
}

/** What jobs left behind in Pangu, besides what they keep for retries and skipping; nothing, if all is well. */
export async function leftovers(pangu: PanguClient): Promise<string[]> {
  const left: string[] = [];
  try {
    for await (const { path } of pangu.readdir('/.fuxi')) if (!path.endsWith(KEPT_DIRECTORY)) left.push(path);
  } catch (error) {
    if ((error as { code?: string }).code !== 'ENOENT') throw error;
  }
  return left;
}
