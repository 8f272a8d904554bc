import { z } from 'zod';
import { type Role, type SettingsOf, setting } from '../roles/contract.ts';

const mebibytes = z.coerce.number('must be a number of MiB').int().min(64, 'must be at least 64 MiB');

const settings = {
  memoryMiB: setting('--odps-memory <MiB>', 'FEITIAN_ODPS_MEMORY', 'for SQL: memory of all queries together', mebibytes.default(1024)),
  inputMiB: setting(
    '--odps-input <MiB>',
    'FEITIAN_ODPS_INPUT',
    'for SQL: a query that reads more than this runs as a job',
    mebibytes.default(1024),
  ),
} as const;
export type OdpsSettings = SettingsOf<typeof settings>;

/** The role `odps`, the SQL server. */
export const odpsRole = {
  name: 'odps',
  about: 'answers SQL over files and tables',
  needs: { nuwa: true, database: true, temporal: true },
  shutdownTier: 'work',
  resourceScheme: 'odps',
  rights: (uriOf) => [
    // OSS objects are in Pangu too. `copy … to` writes wherever the user may write.
    { resource: uriOf('pangu'), operations: ['read', 'write'] },
    // Large queries run as jobs.
    { resource: uriOf('fuxi', 'quota'), operations: ['run'] },
    // Users' passwords are the secrets of their access keys, which are derived from this key of the cluster.
    { resource: uriOf('zhongkui', 's3-key'), operations: ['read', 'write'] },
  ],
  endpoint: {
    flag: 'sql',
    name: 'SQL',
    clients: 'Postgres clients',
    tls: true,
    advertised: {
      label: 'SQL',
      clusterFileKey: 'sql',
      toEntry: (address) => ({ address }),
      formatEntry: ({ address, user }: { address: string; user?: string }) => `postgresql://${user ?? 'USER'}@${address}/feitian`,
    },
  },
  settings,
  load: async () => (await import('./server.ts')).start,
} as const satisfies Role;
