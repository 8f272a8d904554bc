import { randomInt } from 'node:crypto';
import { seededRandom } from '../helpers/seeded-random.ts';
import { checkZone, withZoneServers, zonesByRules } from '../helpers/time-zones.ts';

/** Checks each hour of two years in random time zones, until the time is over or all zones are checked. */
export function run({
  minutes,
  seed = randomInt(2 ** 30),
  say,
}: {
  minutes: number;
  seed?: number;
  say: (line: string) => void;
}): Promise<void> {
  return withZoneServers(async (client, sql) => {
    const [random, left] = [seededRandom(seed), (await zonesByRules(sql)).flat()];
    const endMs = performance.now() + minutes * 60_000;
    say(`seed ${seed}`);
    do {
      const zone = left.splice(random.int(left.length), 1)[0]!;
      say(`${zone}: ${await checkZone(client, sql, zone, { isQuick: false })} runs; ${left.length} zones are left`);
    } while (left.length > 0 && performance.now() < endMs);
  });
}
