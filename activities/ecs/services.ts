export type { KeeperServices as EcsServices } from '../keepers/services.ts';
