import { type PresentInstances, placeServices, type ServiceRole } from '../../core/pool/place-services.ts';
import type { FuxiMaster } from '../master.ts';

interface PlacementRequest {
  roles: ServiceRole[];
  present: Record<string, PresentInstances>;
  failedStarts?: Record<string, number> | undefined;
}

/** FuxiMaster's method `placeServices`: chooses nodes for a Dayu service's instances. `present` (running instances) and `failedStarts` are by node. */
export function createPlaceServices({ pool }: FuxiMaster) {
  return async ({ roles, present, failedStarts }: PlacementRequest) => placeServices(pool, roles, present, failedStarts);
}
