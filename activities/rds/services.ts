import type { KeeperServices } from '../keepers/services.ts';

export interface RdsServices extends KeeperServices {
  /** Kuafu addresses of the Nuwa servers. */
  nuwaServers: readonly string[];
}
