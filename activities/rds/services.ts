import type { KeeperServices } from '../keepers/services.ts';

/** Dependencies of the RDS activities. */
export interface RdsServices extends KeeperServices {
  /** Kuafu addresses of the Nuwa servers. */
  nuwaServers: readonly string[];
}
