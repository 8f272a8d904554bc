/**
 * Kills, freezes and cuts off the hosts of a cluster under the workload. Every nine faults cover each pair of host and fault. Then all hosts lose
 * power, one is replaced, and another dies. Needs root on Linux.
 */
import assert from 'node:assert/strict';
import { randomInt } from 'node:crypto';
import { seededRandom } from '../../services/base/random.ts';
import { FAULTS, fetchPrograms, HOST_FLAGS, HostFaults, lateOf, shuffled } from '../helpers/host-faults.ts';
import { withHosts } from '../helpers/hosts.ts';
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
    const pairs = hosts.all.flatMap((host) => FAULTS.map((fault) => ({ host, fault })));
    const rounds = Array.from({ length: Math.ceil(faults / pairs.length) }, () => shuffled(pairs, random));
    const recoveries: Figures[] = [];
    try {
      for (const { host, fault } of rounds.flat().slice(0, faults)) {
        say(`fault ${recoveries.length + 1} of ${faults}`);
        recoveries.push(await cluster.takeAway(host, fault));
        await cluster.bringBack();
      }
      await cluster.losePower(shuffled(hosts.all, random));
      const [dead, next] = shuffled(hosts.all, random);
      await cluster.replace(dead!);
      recoveries.push(await cluster.takeAway(next!, 'kill'));
    } finally {
      await cluster.workload.stop();
      for (const name of Object.keys(recoveries[0] ?? {})) {
        const sorted = recoveries.map((seconds) => seconds[name]!).sort((a, b) => a - b);
        say(`${name}: median ${sorted[sorted.length >> 1]} s, at most ${sorted.at(-1)} s`);
      }
    }
    assert.deepEqual(recoveries.flatMap(lateOf), []);
  });
}
