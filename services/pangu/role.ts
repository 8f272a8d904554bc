import type { Role } from '../roles/contract.ts';

/** Pangu's roles. The `peer` right allows the calls between masters and chunk servers. */
export const panguMasterRole = {
  name: 'pangu-master',
  about: 'names of files, and where their chunks are',
  needs: { nuwa: true, database: true },
  shutdownTier: 'storage',
  resourceScheme: 'pangu',
  rights: (uriOf) => [{ resource: uriOf('pangu'), operations: ['peer'] }],
} as const satisfies Role;

export const panguChunkRole = {
  name: 'pangu-chunk',
  about: 'chunks of files, on the disks of a node',
  needs: { nuwa: true, node: true },
  shutdownTier: 'storage',
  rights: (uriOf) => [{ resource: uriOf('pangu'), operations: ['peer'] }],
  load: async () => (await import('./chunk/server.ts')).start,
} as const satisfies Role;
