import { messageOf } from '../../services/base/errors.ts';
import { createLogger } from '../../services/base/log.ts';
import { OTS_SERVICE } from '../../services/ots/contract.ts';
import type { OtsHost } from '../../services/ots/host.ts';
import { startOts } from '../../services/ots/server.ts';
import type { StartRole } from '../../services/roles/config-contract.ts';
import { openDatabaseAtTime, removeAbandonedCopies } from '../postgres/archive/open-past.ts';
import { readArchiveSettings } from '../postgres/archive/settings.ts';
import { migrateOts } from './ots-migrations.ts';

/** Gives the role `ots` point-in-time copies of its database, and migrations. Only a local cluster has a `clusterDir` and a WAL archive. */
export const otsHost = (dataDir: string, clusterDir: string | undefined): OtsHost => ({
  ownArchive: () => (clusterDir ? readArchiveSettings(clusterDir) : undefined),
  openReplay: (request) => openDatabaseAtTime(dataDir, request),
  migrate: migrateOts,
});

export const start: StartRole = (config) => {
  const log = createLogger({ role: OTS_SERVICE });
  removeAbandonedCopies(config.dataDir).catch((error) => log.warn({ error: messageOf(error) }, 'ots.replay_not_removed'));
  return startOts(config, otsHost(config.dataDir, process.env.FEITIAN_DIR), log);
};
