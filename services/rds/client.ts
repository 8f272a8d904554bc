/** Public interface of RDS for activities and the command line: records, keepers, passwords and backups of databases. */
export { backupStoreOf, findSpan } from './backup-store.ts';
export { type KeeperClient, Keepers } from './keepers.ts';
export { connectionUrl, type Login } from './login.ts';
export { passwordOf, readKey } from './passwords.ts';
export { purgeDatabase } from './purge.ts';
export { DatabaseRecords, deleteTree } from './records.ts';
export { rejectedParameters } from './rejected-parameters.ts';
export { sealUrl } from './sealed-url.ts';
export { zookeeperAddresses } from './zookeeper.ts';
