import { may } from '../../access-keys/client.ts';
import { quantity } from '../../base/units.ts';
import type { ServiceHandlers } from '../../kuafu/contract.ts';
import { applicationOf } from '../../rds/contract.ts';
import { OtsError } from '../contract.ts';
import { toOtsError } from '../ops/calls.ts';
import { type otsPlaceService, type PlaceStatus, placeText } from '../place-contract.ts';
import { isFenced, tableNames } from './fence.ts';
import { type FollowedPlace, isPassing, type PlaceParts } from './follow-place.ts';
import { readSetting } from './locate.ts';
import { switchPlace } from './switch-place.ts';

/** RPC handlers that report and switch the database that stores the tables. */
export function placeHandlers(parts: PlaceParts, followed: FollowedPlace): ServiceHandlers<typeof otsPlaceService> {
  const { cluster, nuwa, own, log } = parts;
  const status = async (): Promise<PlaceStatus> => {
    const { place } = await readSetting(nuwa);
    await followed.look().catch(() => {}); // the store reports the error below
    // This can happen after restoring the cluster's own database to a time before the switch.
    const hidden = place ? (await tableNames(own.db)).length : 0;
    const problems = hidden > 0 ? [`the cluster's own database also has ${quantity(hidden, 'table')}, which no client sees`] : [];
    try {
      const { db } = followed.present.store;
      const again = `feitian ots use ${place ? `--database ${place.database}` : '--own'}`;
      if (await isFenced(db)) problems.push(`a switch is under way or was interrupted, so no table can be created. This ends it: ${again}`);
      return { place, tables: (await tableNames(db)).length, problems };
    } catch (error) {
      if (!isPassing(error)) throw error;
      return { place, problems: [...problems, error instanceof OtsError ? error.reason : `${placeText(place)} does not answer`] };
    }
  };
  return {
    status,
    async use({ place, force }, { caller }) {
      const service = place && `dayu://${cluster}/${applicationOf(place.database)}`;
      if (service && !may(caller, 'admin', service))
        throw new OtsError('AccessDeniedException', `${caller.name} needs the right ${service}:admin`);
      await switchPlace(parts, place, force).catch((error) => {
        throw toOtsError(error, { action: 'use', log });
      });
      return status();
    },
  };
}
