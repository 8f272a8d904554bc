import { messageOf } from '../../services/base/errors.ts';
import { createLogger } from '../../services/base/log.ts';
import type { StartRole } from '../../services/roles/config-contract.ts';
import { OTS_SERVICE } from '../../services/ots/contract.ts';
import type { Machine } from '../../services/ots/machine.ts';
import { startOts } from '../../services/ots/server.ts';
import { openPast, removeLeftPasts } from '../backup/archive/open-past.ts';
import { readArchiveSettings } from '../backup/archive/settings.ts';
import { migrateOts } from './ots-migrations.ts';

/** Gives OTS access to the WAL archive and to migrations. Only a cluster of `feitian up` has a `clusterDir` and archives its database. */
export const otsMachine = (dataDir: string, clusterDir: string | undefined): Machine => ({
  ownArchive: () => (clusterDir ? readArchiveSettings(clusterDir) : undefined),
  openPast: (request) => openPast(dataDir, request),
  migrate: migrateOts,
});

/** Role `ots`. */
export const start: StartRole = (config) => {
  const log = createLogger({ role: OTS_SERVICE });
  removeLeftPasts(config.dataDir).catch((error) => log.warn({ error: messageOf(error) }, 'ots.replay_not_removed'));
  return startOts(config, otsMachine(config.dataDir, process.env.FEITIAN_DIR), log);
};
