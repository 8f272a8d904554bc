import { fileURLToPath } from 'node:url';
import { markUpgradePreparation, whileUpgrading } from '../../../services/dayu/client.ts';
import { compareVersions } from '../../../services/hosts/core/compatibility.ts';
import { outlivesUpgrade } from '../../../services/keepers/contract.ts';
import type { NuwaClient } from '../../../services/nuwa/contract.ts';
import { isAdministrator } from '../../../workflows/rights/needs.ts';
import { attachCluster, type ClusterStatus, upgradeCluster } from '../../cluster/launch.ts';
import { readClusterFile, withClusterConnection } from '../../connect/cluster.ts';
import { instancesOf } from '../../connect/dayu.ts';
import { commandPrincipal } from '../../connect/principal.ts';
import { withTemporal } from '../../connect/temporal.ts';
import { LAST_RELEASE } from '../../last-release/release.ts';
import { awaitAttempts } from '../../operations/running-attempts.ts';
import { registeredProcesses } from '../../roles/registered-processes.ts';
import { areWorkflowsCompiled } from '../../temporal/workflow-bundle.ts';
import { describeError, print, printJson, UsageError } from '../../terminal/action.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { untilInterrupted } from '../../terminal/interrupt.ts';
import { formatMs } from '../../terminal/units.ts';
import { VERSION } from '../../version.ts';
import { stepLine } from '../shared/step-line.ts';
import { waitForServiceRecovery } from './service-recovery.ts';

const THIS_PROGRAM = fileURLToPath(new URL('../../bin/feitian.mjs', import.meta.url));
/** Long enough to replace a lost service instance, even if the first attempt fails. */
const SERVICE_RECOVERY_MS_MAX = 120_000;

interface UpgradeOptions extends VerbOptions {
  check?: true;
  waitForJobs: number;
}

/** Checks that this version can replay the running workflows, then restarts a local cluster's processes with it. */
export const upgradeLocalCluster = (options: UpgradeOptions): Promise<void> => untilInterrupted((signal) => upgrade(options, signal));

async function upgrade({ dir, json, check, waitForJobs }: UpgradeOptions, signal: AbortSignal): Promise<void> {
  const startedMs = performance.now();
  // With --json, text for people goes to standard error.
  const say = json ? console.error : print;
  let isUpgraded = false;
  try {
    const running = check ? undefined : await attachedStatus(dir);
    if (running && isThisBuild(running)) {
      if (json) printJson({ from: running.version, version: VERSION });
      else print(`the cluster runs this version already: ${VERSION}`);
      return;
    }
    const oldVersion = running && upgradableVersion(running);
    const workflows = await withClusterConnection(dir, async (connection) => {
      if (!check) await markUpgradePreparation(connection.nuwa);
      await awaitAttempts(connection, { waitForJobs, check }, say, signal);
      return await replayWorkflows(dir, say, signal);
    });
    if (oldVersion !== undefined) {
      say('upgrading the cluster, one process after the other:');
      const unrecovered = await withClusterConnection(dir, async (connection) => {
        const { instances } = await instancesOf(connection);
        await whileUpgrading(connection.nuwa, () =>
          upgradeCluster({ dir, onStep: (step) => say(stepLine(step)), signal }).catch((error) => {
            if (signal.aborted) throw error;
            throw new Error(`${describeError(error)}\nThe cluster runs ${oldVersion} again`, { cause: error });
          }),
        );
        isUpgraded = true;
        if (instances.length > 0) say('checking that the services are healthy');
        for (const line of await describeOlderKeepers(connection.nuwa, oldVersion)) say(line);
        return await waitForServiceRecovery(connection, instances, { dir, withinMs: SERVICE_RECOVERY_MS_MAX, signal });
      });
      if (unrecovered.length > 0)
        throw new Error([`services that ran before the upgrade are not back. The cluster runs ${VERSION}`, ...unrecovered].join('\n  '));
    }
    const ms = Math.round(performance.now() - startedMs);
    if (json) printJson({ from: oldVersion, version: VERSION, workflows, ms });
    else if (oldVersion !== undefined) print(`upgraded from ${oldVersion} to ${VERSION} after ${formatMs(ms)}`);
  } catch (error) {
    if (!signal.aborted || isUpgraded) throw error;
    const how = check ? '' : '; the cluster runs the version that it ran before. To upgrade it, run this command again';
    process.stderr.write(`feitian: interrupted${how}\n`);
  }
}

async function describeOlderKeepers(nuwa: NuwaClient, oldVersion: string): Promise<string[]> {
  const hasKeepers = (await registeredProcesses(nuwa)).some(({ roles }) => roles.some(outlivesUpgrade));
  const advice = `keep the installation of ${oldVersion} until they have restarted`;
  return hasKeepers ? [`databases, guests and the workers of pipelines keep their processes; ${advice}`] : [];
}

async function attachedStatus(dir: string): Promise<ClusterStatus> {
  if ((await readClusterFile(dir)).hosts) throw new UsageError('to upgrade a cluster of hosts, run on a control host: feitian upgrade');
  const cluster = await attachCluster(dir);
  if (cluster.info.processes.length === 0)
    throw new UsageError('nothing here supervises the processes of this cluster; docs/roles-by-hand.md says how to upgrade it');
  return await cluster.status();
}

const isThisBuild = ({ state, program, build }: ClusterStatus): boolean =>
  state === 'ready' && program === THIS_PROGRAM && build === process.env.FEITIAN_BUILD;

/** Returns the version that the cluster runs. Throws if this installation cannot upgrade that cluster. */
function upgradableVersion({ state, version, program }: ClusterStatus): string {
  if (state !== 'ready') throw new UsageError(`the cluster is ${state}`);
  if (version === undefined || compareVersions(version, LAST_RELEASE.version) < 0)
    throw new UsageError(
      `a version before ${LAST_RELEASE.version} cannot be upgraded while it runs; let its jobs end, stop it with its own "feitian down" and start this one with: feitian up`,
    );
  if (program !== THIS_PROGRAM) return version;
  throw new UsageError(
    'the cluster was started from this directory, whose files have changed since, so there would be no way back. Install the new version in another directory, or restart the cluster with: feitian down, feitian up',
  );
}

/** Replays the history of every running workflow, and throws if this version cannot continue one of them. @returns the number of running workflows */
async function replayWorkflows(dir: string, say: (text: string) => void, signal: AbortSignal): Promise<number> {
  if (!(await areWorkflowsCompiled())) say(`compiling the workflows of ${VERSION}`);
  say(`checking whether ${VERSION} can continue the running workflows`);
  const { describeReplayFailures, replayRunning } = await import('../../temporal/replay-running.ts');
  const { workflows, failures } = await withTemporal(dir, async (client, cluster) => {
    const principal = await commandPrincipal(cluster);
    if (principal && !isAdministrator(principal))
      throw new Error(`PermissionDenied: ${principal.name} may not see all workflows, so this check needs the administrator's key`);
    await (await import('../../last-release/older-runs.ts')).assertNoOlderRuns(client);
    return await replayRunning(client, signal);
  });
  if (failures.length > 0)
    throw new Error(`${VERSION} cannot continue these workflows, so nothing was changed:\n${describeReplayFailures(failures)}`);
  say(`${VERSION} can continue all ${workflows} running workflows`);
  return workflows;
}
