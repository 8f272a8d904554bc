import { checkZone, withZoneServers, zonesByRules } from '../helpers/time-zones.ts';

/** Each time zone of the system, with each hour of two years. It ends when all are checked, however long that takes. */
export function run({ say }: { say: (line: string) => void }): Promise<void> {
  return withZoneServers(async (client, sql) => {
    for (const zone of (await zonesByRules(sql)).flat()) say(`${zone}: ${await checkZone(client, sql, zone, { isQuick: false })} runs`);
  });
}
