import { expect, test } from 'vitest';
import { checkZone, withZoneServers, zonesByRules } from '../helpers/time-zones.ts';

/** `npm run soak -- time-zones` checks each zone, and each hour of both years. */
test('with each set of zone rules, schedules and backfills give each period once, and name the period before', { timeout: 900_000 }, () =>
  withZoneServers(async (client, sql) => {
    const zones = (await zonesByRules(sql)).map(([zone]) => zone!);
    expect(zones).toEqual(expect.arrayContaining(['Australia/Lord_Howe', 'Pacific/Chatham', 'America/Santiago', 'America/Havana']));
    const failures: string[] = [];
    const checkInTurn = async (): Promise<void> => {
      for (let zone = zones.pop(); zone !== undefined; zone = zones.pop())
        await checkZone(client, sql, zone, { isQuick: true }).catch((error: Error) => failures.push(`${zone}: ${error.message}`));
    };
    await Promise.all([checkInTurn(), checkInTurn(), checkInTurn()]);
    expect(failures).toEqual([]);
  }),
);
