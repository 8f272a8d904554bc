import { DatabaseRecords, Keepers } from '../../services/rds/client.ts';
import { RdsError } from '../../services/rds/contract.ts';
import { type Goal, waitReasonFor } from '../../services/rds/core/goals.ts';
import { withHeartbeats } from '../heartbeats.ts';
import type { RdsServices } from './services.ts';

const POLL_MS = 200;
/** How long a keeper may report a problem before the wait fails. It retries several times within this time. */
const PROBLEM_MS_MAX = 12_000;
/** Time limit of the wait: longer than a failover. Time spent copying or upgrading data does not count. */
const WAIT_MS_MAX = 120_000;

/** Polls the keepers until the database reaches `goal`. @returns why the upgrade failed, if the goal is an upgrade. Failures: PostgresFailed. */
export function createAwaitDatabase(services: RdsServices) {
  return function awaitDatabase({ name, goal }: { name: string; goal: Goal }): Promise<string | null> {
    return withHeartbeats(async ({ report: tell, sleep }) => {
      const database = await new DatabaseRecords(services.nuwa).get(name);
      let [workedAtMs, healthyAtMs] = [performance.now(), performance.now()];
      for (;;) {
        const instances = await new Keepers(services).instances(database);
        const waitReason = waitReasonFor(goal, database, instances);
        if (!waitReason) return (goal.kind === 'upgraded' && instances.find(({ node }) => node === goal.node)?.problem) || null;
        const nowMs = performance.now();
        if (waitReason.isDataWork) workedAtMs = nowMs;
        if (!waitReason.isProblem) healthyAtMs = nowMs;
        if (nowMs - healthyAtMs > PROBLEM_MS_MAX) throw new RdsError('PostgresFailed', waitReason.why);
        if (nowMs - workedAtMs > WAIT_MS_MAX)
          throw new RdsError('PostgresFailed', `${waitReason.why}, after ${WAIT_MS_MAX / 1_000} s; see: feitian rds logs ${name}`);
        tell(waitReason.why);
        await sleep(POLL_MS);
      }
    });
  };
}
