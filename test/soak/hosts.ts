/**
 * Kills, freezes and cuts off the hosts of a cluster under the workload, and cuts the links between two of them. Every twelve faults cover each pair
 * of host and fault, and each link. Then all hosts lose power, one is replaced, and another dies. Needs root on Linux.
 */
import assert from 'node:assert/strict';
import { randomInt } from 'node:crypto';
import { FAULTS, fetchPrograms, HOST_FLAGS, HostFaults, LINK_RECOVERY_SECONDS_MAX, lateOf, shuffled } from '../helpers/host-faults.ts';
import { withHosts } from '../helpers/hosts.ts';
import { seededRandom } from '../helpers/seeded-random.ts';
import type { Figures } from '../helpers/workload/workload.ts';

export async function run({
  faults = 50,
  seed = randomInt(2 ** 30),
  say,
}: {
  faults?: number;
  seed?: number;
  say(line: string): void;
}): Promise<void> {
  say(`${faults} faults, seed ${seed}`);
  const random = seededRandom(seed);
  await fetchPrograms();
  await withHosts(3, async (hosts) => {
    await hosts.form({ init: HOST_FLAGS, join: HOST_FLAGS });
    const cluster = await HostFaults.start(hosts, say);
    const recoveries: Figures[] = [];
    const late: [string, number][] = [];
    const record = (seconds: Figures, secondsMax?: number): void => {
      recoveries.push(seconds);
      late.push(...lateOf(seconds, secondsMax));
    };
    const kinds = hosts.all.flatMap((host, index) => [
      ...FAULTS.map((fault) => async () => record(await cluster.takeAway(host, fault))),
      async () => record(await cluster.cutLink(host, hosts.all.at(index - 1)!), LINK_RECOVERY_SECONDS_MAX),
    ]);
    const rounds = Array.from({ length: Math.ceil(faults / kinds.length) }, () => shuffled(kinds, random));
    try {
      for (const inflict of rounds.flat().slice(0, faults)) {
        say(`fault ${recoveries.length + 1} of ${faults}`);
        await inflict();
        await cluster.bringBack();
      }
      await cluster.losePower(shuffled(hosts.all, random));
      const [dead, next] = shuffled(hosts.all, random);
      await cluster.replace(dead!);
      record(await cluster.takeAway(next!, 'kill'));
    } finally {
      await cluster.workload.stop();
      for (const name of Object.keys(recoveries[0] ?? {})) {
        const sorted = recoveries.map((seconds) => seconds[name]!).sort((a, b) => a - b);
        say(`${name}: median ${sorted[sorted.length >> 1]} s, at most ${sorted.at(-1)} s`);
      }
    }
    assert.deepEqual(late, []);
  });
}
