/** Public interface of ECS for activities and the command line: records, keepers, keys and images of guests. */
export { BRIDGE_SERVICE } from './bridge/registry.ts';
export { cloneDisk, type DiskServices } from './clone-disk.ts';
export { layoutOf, listImages } from './images.ts';
export { openTunnel } from './join-stream.ts';
export { type KeeperClient, Keepers } from './keepers.ts';
export { readMaintenanceFacts } from './maintenance-facts.ts';
export { Guests } from './records.ts';
export { readKeys, sshOptions } from './ssh.ts';
