import type { Role } from '../roles/contract.ts';

/**
 * `stops` is the role's shutdown group, and `guards` the URI scheme of the resources that it protects. `rights` are the role's own permissions:
 * `at('pangu')` names all files of the cluster, and `peer` allows the calls between masters and chunk servers.
 */
export const panguMasterRole = {
  name: 'pangu-master',
  about: 'names of files, and where their chunks are',
  needs: { nuwa: true, database: true },
  stops: 'storage',
  guards: 'pangu',
  rights: (at) => [{ resource: at('pangu'), operations: ['peer'] }],
  load: async () => (await import('./master/server.ts')).start,
} as const satisfies Role;

export const panguChunkRole = {
  name: 'pangu-chunk',
  about: 'chunks of files, on the disks of a node',
  needs: { nuwa: true, node: true },
  stops: 'storage',
  rights: (at) => [{ resource: at('pangu'), operations: ['peer'] }],
  load: async () => (await import('./chunk/server.ts')).start,
} as const satisfies Role;
