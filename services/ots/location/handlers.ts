import { type AuditLog, callerActor } from '../../audit/contract.ts';
import { quantity } from '../../base/units.ts';
import type { ServiceHandlers } from '../../kuafu/contract.ts';
import { callerMay } from '../../kuafu/guard-contract.ts';
import { applicationOf } from '../../rds/contract.ts';
import { OtsError } from '../contract.ts';
import { describeTablesLocation, type LocationStatus, type otsLocationService } from '../location-contract.ts';
import { toOtsError } from '../ops/calls.ts';
import { isFenced, tableNames } from './fence.ts';
import { isTransientFailure, type LocationFollower, type LocationServices } from './follow-location.ts';
import { readLocationSetting } from './locate.ts';
import { switchLocation } from './switch-location.ts';

/** RPC handlers behind `feitian ots use`: they report and switch the database that stores the OTS tables, the cluster's (`own`) or one of RDS. */
export function locationHandlers(
  services: LocationServices,
  follower: LocationFollower,
  audit?: AuditLog,
): ServiceHandlers<typeof otsLocationService> {
  const { cluster, nuwa, own, log } = services;
  const status = async (): Promise<LocationStatus> => {
    const { location } = await readLocationSetting(nuwa);
    await follower.refresh().catch(() => {}); // the store reports the error below
    // Tables that remain in the cluster's own database although RDS is in use, as after a restore to a time before the switch.
    const hiddenTables = location ? (await tableNames(own.db)).length : 0;
    const problems =
      hiddenTables > 0 ? [`the cluster's own database also has ${quantity(hiddenTables, 'table')}, which no client sees`] : [];
    try {
      const { db } = follower.current.store;
      const useCommand = `feitian ots use ${location ? `--database ${location.database}` : '--own'}`;
      if (await isFenced(db))
        problems.push(`a switch is under way or was interrupted, so no table can be created. This ends it: ${useCommand}`);
      return { place: location, tables: (await tableNames(db)).length, problems };
    } catch (error) {
      if (!isTransientFailure(error)) throw error;
      return {
        place: location,
        problems: [...problems, error instanceof OtsError ? error.reason : `${describeTablesLocation(location)} does not answer`],
      };
    }
  };
  return {
    status,
    async use({ place: location, force }, { caller, peer }) {
      const service = location && `dayu://${cluster}/${applicationOf(location.database)}`;
      if (service && !callerMay(caller, 'admin', service)) {
        audit?.record('ots', callerActor(caller, peer), { action: 'use', resource: service, refusal: 'AccessDeniedException' });
        throw new OtsError('AccessDeniedException', `${caller.name} needs the right ${service}:admin`);
      }
      await switchLocation(services, location, force).catch((error) => {
        throw toOtsError(error, { action: 'use', log });
      });
      return status();
    },
  };
}
