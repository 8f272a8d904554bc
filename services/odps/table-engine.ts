/** ODPS's code for the containers of jobs. Most of a container's start is spent on loading code, so this file loads none. */

import type { TableEngine } from '../fuxi/engine-contract.ts';

export const TABLE_ENGINE: TableEngine = {
  loadTableWork: async () => (await import('./tasks/do-table-work.ts')).doTableWork,
  loadCopyWriter: () => import('./tasks/update-copy.ts'),
  loadRelationWriter: () => import('./tasks/write-relations.ts'),
  loadArchiveFinder: async () => (await import('./core/sent-archives.ts')).findSentArchives,
};
