/**
 * The process of a deployed pipeline's service. It runs one worker for each version that is in use: the one that it was deployed with, the current one,
 * and those that open runs are pinned to. It has no state of its own, so it can be killed or moved at any time.
 */

import { once } from 'node:events';
import { createServer } from 'node:http';
import { systemClock } from '../../services/base/clock.ts';
import { startLoop } from '../../services/base/loop.ts';
import { DAY_MS } from '../../services/base/units.ts';
import { BUILT_IN_TEMPORAL } from '../../services/dayu/contract.ts';
import { deploymentOf } from '../../services/fuxi/core/job-master/pipelines.ts';
import type { KeeperStart } from '../../services/keepers/contract.ts';
import { joinCluster } from '../../services/nuwa/client.ts';
import { createPangu } from '../../services/pangu/client.ts';
import type { RoleConfig, RunningRole, TemporalConfig } from '../../services/roles/config-contract.ts';
import { connectClient } from '../temporal/connect.ts';
import { connectWorker } from '../temporal/connect-worker.ts';
import { prepareRuntime } from '../temporal/runtime.ts';
import { startIsolatedWorker } from './isolated-worker.ts';
import { startVersionWorker } from './version-worker.ts';
import { isRegistered, isUploadedArchive, readVersions, type StoredVersion, versionPath } from './versions.ts';

const POLL_MS = 5_000;
const REGISTER_POLL_MS = 200;

interface RunningVersion {
  stop(): Promise<void>;
}

export async function startHost(
  { cluster, nuwa, identity, isSecure }: RoleConfig,
  { name, id: deployedVersion, env, log }: KeeperStart,
): Promise<RunningRole> {
  const temporal: TemporalConfig = JSON.parse(env[BUILT_IN_TEMPORAL]!);
  const deploymentName = deploymentOf(name);
  const home = env.PIPELINE_HOME ?? '';
  const [member, connection, client] = await Promise.all([
    joinCluster({ cluster, nuwa, creator: deploymentName, identity, log }),
    isSecure ? undefined : prepareRuntime(log).then(() => connectWorker(temporal)),
    connectClient(temporal),
  ]);
  const pangu = createPangu({ cluster, kuafu: member.kuafu, nuwa: member.nuwa, log });
  const running = new Map<string, RunningVersion>();

  async function startVersion(version: string): Promise<void> {
    // The owner of a pipeline can register any text as a version, and this process may read all files.
    if (!/^\w+$/.test(version)) throw new Error(`"${version}" is no version of a pipeline`);
    const file = home + versionPath(version);
    const { code, programs }: StoredVersion = JSON.parse(String(await pangu.readFile(file)));
    const loaded = { deploymentName, buildId: version, code };
    const worker = connection
      ? await startVersionWorker(loaded, { connection, namespace: temporal.namespace }, log)
      : await startIsolatedWorker(loaded, { cluster, identity: identity!, env, log });
    // Uploaded programs expire by their modification time, so touch them while this version runs.
    const markUsed = async (): Promise<void> => {
      for (const path of isUploadedArchive(programs) ? [file, programs] : [file]) await pangu.utimes(path, { modifiedAtMs: Date.now() });
    };
    const marking = startLoop({ name: 'pipeline.mark-used', intervalMs: DAY_MS, clock: systemClock, log, round: markUsed });
    // If the worker crashes, the next reconciliation starts another.
    const ended = worker.ended.then(() => marking.stop()).then(() => running.delete(version));
    const stop = async (): Promise<void> => {
      worker.shutDown();
      await ended;
    };
    running.set(version, { stop });
    log.info({ version }, 'pipeline.version-started');
  }

  async function reconcileWorkers(): Promise<void> {
    const { current = deployedVersion, draining } = await readVersions(client, name);
    const wanted = new Set([deployedVersion, current, ...draining]);
    for (const version of wanted)
      if (!running.has(version)) await startVersion(version).catch((error) => log.error({ version, error }, 'pipeline.version-failed'));
    for (const [version, { stop }] of running)
      if (!wanted.has(version)) await stop().then(() => log.info({ version }, 'pipeline.version-drained'));
  }

  await startVersion(deployedVersion);
  const following = startLoop({ name: 'pipeline.versions', intervalMs: POLL_MS, clock: systemClock, log, round: reconcileWorkers });
  while (!(await isRegistered(client, name, deployedVersion))) await systemClock.sleep(REGISTER_POLL_MS);
  const health = createServer((_, response) => response.end()).listen(Number(env.PORT), '127.0.0.1');
  await once(health, 'listening');
  return {
    async stop() {
      health.close();
      await following.stop();
      await Promise.all([...running.values()].map(({ stop }) => stop()));
      await pangu.close();
      await member.leave();
    },
  };
}
