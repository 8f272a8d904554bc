import { recordLineage } from '../../services/lineage/participant.ts';
import type { UndoStorage } from '../../services/lineage/storage-contract.ts';
import { withJournal } from '../../services/lineage/undo/journal.ts';
import { undoPublications } from '../../services/lineage/undo/participant.ts';
import { commitManifests } from '../../services/odps/loads/commit-changes.ts';
import { moveCursors, replacedCursors } from '../../services/odps/store/cursors.ts';
import { replacedRows } from '../../services/odps/store/replaced-rows.ts';
import { TABLES_DIRECTORY } from '../../services/odps/store/store-files.ts';
import { publishObjects } from '../../services/oss/files/participant.ts';
import { replacedObjects } from '../../services/oss/files/replaced-objects.ts';
import { pathOfFile } from '../../services/oss/store/files.ts';
import { type MasterOptions, startMaster } from '../../services/pangu/master/server.ts';
import { lockTree, spaceWithinQuotas } from '../../services/pangu/master/tree/quotas.ts';
import { replacedDirectories } from '../../services/pangu/master/tree/replaced-directories.ts';
import { REPLACED_DIRECTORY } from '../../services/pangu/participant-contract.ts';
import type { RoleConfig } from '../../services/roles/config-contract.ts';
import { lineageStorage } from './lineage-storage.ts';

export const undoStorage: UndoStorage = {
  directory: replacedDirectories,
  objects: replacedObjects,
  table: replacedRows,
  cursors: replacedCursors,
  spaceWithinQuotas: (db) => spaceWithinQuotas(db, [REPLACED_DIRECTORY, TABLES_DIRECTORY, pathOfFile(0)]),
  serialize: lockTree,
};

/** Starts the role `pangu-master`, which publishes a job's objects, SQL tables, lineage and cursors in the same transaction as its directories. */
export const start = (config: RoleConfig, options: MasterOptions = {}): ReturnType<typeof startMaster> =>
  startMaster(config, {
    ...options,
    participants: {
      objects: { commit: publishObjects },
      tables: { commit: commitManifests },
      cursors: moveCursors,
      lineage: withJournal(recordLineage(lineageStorage), undoStorage),
      undo: undoPublications(lineageStorage, undoStorage),
    },
  });
