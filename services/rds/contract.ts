/**
 * RDS runs Postgres databases for apps.
 *
 * - A database's *record* in Nuwa holds its desired state. Only workflows change it, one at a time.
 * - Each *instance* is a Postgres on one node: the *primary* or a *standby*.
 * - Each instance has a *keeper*: a process that Dayu runs, and that makes its instance match the record.
 */
import { z } from 'zod';
import { FeitianError } from '../base/errors.ts';
import { resourceName } from '../keepers/contract.ts';

export const RDS_CODES = [
  'InvalidDatabase', // the workflow's input has errors; details.problems
  'UnknownDatabase',
  'DatabaseExists',
  'DatabaseBusy', // another workflow is changing the database; details.workflowId
  'NoRoom', // too few nodes have capacity, or a port is taken
  'ProgramMissing', // a node lacks a program, and can't install it
  'InvalidParameter',
  'NotPossible', // not in the database's current state
  'NoMoment', // the backups can't restore this point in time
  'PostgresFailed', // Postgres or one of its tools ended with an error; details.log
  'BackupFailed',
  'TransferFailed', // an import or export has failed, and the database has its old data
  'UpgradeFailed', // the upgrade was rolled back, and the old version runs again
] as const;

export class RdsError extends FeitianError<(typeof RDS_CODES)[number]> {
  static readonly codes = RDS_CODES;
}

/** Root of RDS's data in Nuwa. It is below `/dayu`, which ZooKeeper clients can't reach. */
const RDS_PATH = '/dayu/rds';
/** Directory of the databases' records, by name. */
export const DATABASES_PATH = `${RDS_PATH}/databases`;
/** Records of removed databases whose backups are still kept, by id. */
export const REMOVED_PATH = `${RDS_PATH}/removed`;
/** Path of the key from which all passwords of a database are derived. */
export const keyPath = (id: string): string => `${RDS_PATH}/keys/${id}`;
export const lockPath = (name: string): string => `${RDS_PATH}/locks/${name}`;
/** Directory in Pangu for backups, by id. */
export const BACKUPS_DIRECTORY = '/.rds';

/** Name of a database's Dayu service. */
export const applicationOf = (name: string): string => `rds-${name}`;
/** The role of that application under which the primary registers with the routers. */
export const PRIMARY_ROLE = 'primary';

export const ADMIN = 'postgres';
export const VERSION_DEFAULT = 18;
export const REMOVED_KEEP_MS = 30 * 86_400_000;
const GIB = 1024 ** 3;

const RESERVED = /^(postgres|template[01]|public|none|all|pgbouncer|replication|pg_.*|feitian_.*)$/;
const notReserved = (name: string): boolean => !RESERVED.test(name);
export const databaseName = resourceName().refine(notReserved, 'is reserved in Postgres');
export const userName = z
  .string()
  .regex(/^[a-z][a-z0-9_-]{0,39}$/, 'must be 1 to 40 lower-case letters, digits, "_" and "-", and begin with a letter')
  .refine(notReserved, 'is reserved in Postgres');

/** Access levels of users. `write` acts as the owner. `replication` also allows logical replication. */
export const ACCESSES = ['read', 'write', 'replication'] as const;

/** The settings that users choose, and can change later. */
export const sizeFields = {
  instances: z.int('must be 1, 2 or 3').min(1, 'must be 1, 2 or 3').max(3, 'must be 1, 2 or 3'),
  cpu: z.number().positive(),
  memoryMiB: z.int().min(128, 'must be at least 128 MiB'),
  diskBytes: z.int().min(GIB / 2, 'must be at least 512 MiB'),
  /** Whether clients connect through PgBouncer, with transaction pooling. */
  pool: z.boolean(),
  /** Retention period for point-in-time restores. */
  keepMs: z.int().min(3_600_000, 'must be at least 1 hour'),
};
export const SIZE_DEFAULT = { instances: 1, cpu: 0.25, memoryMiB: 512, diskBytes: 10 * GIB, pool: false, keepMs: 7 * 86_400_000 };
export const majorVersion = z.int('must be a major version, such as 18').min(15, 'must be 15 or newer');

const backupsSchema = z.object({
  id: z.string(),
  /** A directory or an S3 address. If absent, the backups are in Pangu. */
  backups: z.string().optional(),
});
export type Backups = z.output<typeof backupsSchema>;

export const databaseSchema = backupsSchema.extend({
  name: z.string(),
  /** Incremented by each change. A keeper reports the last revision that it has applied. */
  revision: z.int(),
  /**
   * A keeper may create a new data directory only during `creating`. In any state but `open`, only the administrator can connect. After `removing`,
   * the files may be deleted, so the database never opens again.
   */
  state: z.enum(['creating', 'open', 'closed', 'removing']),
  version: majorVersion,
  /** As `rds create` was given it. */
  locale: z.string().optional(),
  ...sizeFields,
  /** During a change, there may be more nodes than `instances`. The first node initializes a new database. */
  nodes: z.array(z.string()),
  /** Whether Patroni runs the instances. Stays true when only one instance is left. */
  isReplicated: z.boolean(),
  parameters: z.record(z.string(), z.string()),
  /** Includes the owner, which is named after the database. `password` is a counter; the password is derived from it and the key. */
  users: z.record(z.string(), z.object({ access: z.enum([...ACCESSES, 'owner']), password: z.int() })),
  /** Router ports: `port` for the primary, `readPort` for reads. */
  port: z.int(),
  readPort: z.int(),
  /** The source of a restored database. `moment` is the point in time that was restored. */
  origin: backupsSchema.extend({ name: z.string(), moment: z.union([z.number(), z.literal('latest')]) }).optional(),
  /** The target of a switchover, which should become the synchronous standby first. */
  nextPrimary: z.string().optional(),
  /** Incremented to let the keepers choose another Postgres build (installation of its binaries). Until then each keeps its own. */
  build: z.int(),
  /** Extensions that the data does not use yet, and that a newly chosen build must have too. */
  newExtensions: z.array(z.string()).optional(),
  /** A major upgrade, during which only the instance on `node` runs. Once `begun`, it stops too, and creates the new data directory beside the old. */
  upgrade: z.object({ to: majorVersion, node: z.string(), begun: z.boolean() }).optional(),
  /** The previous major version, whose data directory is kept until the new one has a backup. */
  oldVersion: z.int().optional(),
  createdAtMs: z.number(),
  removedAtMs: z.number().optional(),
});
export type Database = z.output<typeof databaseSchema>;
