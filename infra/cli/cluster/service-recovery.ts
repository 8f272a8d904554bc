/** For a local `feitian upgrade`: waits until the service instances that were healthy before the upgrade are healthy again. */
import { messageOf } from '../../../services/base/errors.ts';
import { pause } from '../../../services/base/pause.ts';
import type { Instance } from '../../../services/dayu/agent-contract.ts';
import type { Application } from '../../../services/dayu/contract.ts';
import { countInstances } from '../../../services/dayu/core/instances.ts';
import type { ClusterConnection } from '../../connect/cluster.ts';
import { dayuMasterOf, instancesOf } from '../../connect/dayu.ts';
import { describeDifference, findMissingServices } from '../dayu/missing-services.ts';

const CHECK_EVERY_MS = 1_000;

/** The services with fewer healthy instances of a role than before, unless they were stopped, removed or scaled down meanwhile. */
export function worseThanBefore(
  applications: readonly Application[],
  before: readonly Instance[],
  now: readonly Instance[],
): Application[] {
  return applications.filter((service) => {
    if (service.stopped) return false;
    const countsBefore = countInstances(service, before);
    return Object.entries(countInstances(service, now)).some(
      ([role, { healthy, wanted }]) => healthy < Math.min(wanted, countsBefore[role]!.healthy),
    );
  });
}

/** @returns one line per service that has not recovered in time */
export async function waitForServiceRecovery(
  connection: ClusterConnection,
  before: readonly Instance[],
  { dir, withinMs, signal }: { dir: string; withinMs: number; signal: AbortSignal },
): Promise<string[]> {
  if (before.length === 0) return [];
  const check = async (): Promise<string[]> => {
    const { applications } = await dayuMasterOf(connection).applications({});
    const worse = worseThanBefore(applications as Application[], before, (await instancesOf(connection)).instances);
    const differences = await findMissingServices(connection, dir, worse);
    return worse.map(({ application }) => {
      const difference = differences.find((each) => each.application === application);
      return difference ? describeDifference(difference) : `${application} has fewer healthy instances than before`;
    });
  };
  for (const untilMs = performance.now() + withinMs; ; await pause(CHECK_EVERY_MS, signal)) {
    const lines = await check().catch((error) => [`the state of the services is unknown: ${messageOf(error)}`]);
    if (lines.length === 0 || signal.aborted || performance.now() >= untilMs) return lines;
  }
}
