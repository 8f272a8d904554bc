import { expect, test } from 'vitest';
import { RUN_SEED, seeds } from '../../../helpers/seeds.ts';
import { checkZone, withZoneServers, zonesByRules } from '../../../helpers/time-zones.ts';

const AWKWARD = ['Australia/Lord_Howe', 'Pacific/Chatham', 'America/Santiago', 'America/Havana'];

/** `npm run soak -- time-zones` checks further zones, and each hour of both years. */
test(
  'in awkward and in random zones, schedules and backfills give each period once, and name the period before',
  { timeout: 900_000 },
  () =>
    withZoneServers(async (client, sql) => {
      const all = (await zonesByRules(sql)).map(([zone]) => zone!);
      expect(all).toEqual(expect.arrayContaining(AWKWARD));
      const drawn = all.filter((_, i) => (i + RUN_SEED) % all.length < seeds(all.length));
      const zones = [...new Set([...AWKWARD, ...drawn])];
      const failures: string[] = [];
      const checkInTurn = async (): Promise<void> => {
        for (let zone = zones.pop(); zone !== undefined; zone = zones.pop())
          await checkZone(client, sql, zone, { isQuick: true }).catch((error: Error) => failures.push(`${zone}: ${error.message}`));
      };
      await Promise.all([checkInTurn(), checkInTurn(), checkInTurn()]);
      expect(failures).toEqual([]);
    }),
);
