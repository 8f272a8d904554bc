/**
 * Postgres databases for apps.
 *
 * - The *record* of a database, in Nuwa, says what should be. Only workflows change it, one at a time.
 * - Each *instance* is a Postgres on one node: the *primary* or a *standby*.
 * - Each instance has a *keeper*: a process that Dayu runs, and that makes its instance match the record.
 */
import { z } from 'zod';
import { FeitianError } from '../base/errors.ts';

export const RDS_CODES = [
  'InvalidDatabase', // a document has errors; details.problems
  'UnknownDatabase',
  'DatabaseExists',
  'DatabaseBusy', // another workflow is changing it; details.workflowId
  'NoRoom', // too few nodes have room, or a port is taken
  'ProgramMissing', // a node lacks a program, and can't install it
  'InvalidParameter',
  'NotPossible', // not in the present state of the database
  'NoMoment', // the backups can't restore this moment
  'PostgresFailed', // Postgres or one of its tools ended with an error; details.log
  'BackupFailed',
  'UpgradeFailed', // the old version runs again
] as const;

export class RdsError extends FeitianError<(typeof RDS_CODES)[number]> {
  static readonly codes = RDS_CODES;
}

/** Below `/dayu`, which ZooKeeper clients can't reach. */
const RDS_PATH = '/dayu/rds';
/** Records, by name. */
export const DATABASES_PATH = `${RDS_PATH}/databases`;
/** Records of removed databases whose backups are still kept, by id. */
export const REMOVED_PATH = `${RDS_PATH}/removed`;
/** The key from which all passwords of a database are derived. */
export const keyPath = (id: string): string => `${RDS_PATH}/keys/${id}`;
export const lockPath = (name: string): string => `${RDS_PATH}/locks/${name}`;
/** Directory in Pangu for backups, by id. */
export const BACKUPS_DIRECTORY = '/.rds';

/** The Dayu service of a database. */
export const applicationOf = (name: string): string => `rds-${name}`;

export const ADMIN = 'postgres';
export const VERSION_DEFAULT = 18;
export const REMOVED_KEEP_MS = 30 * 86_400_000;
const GIB = 1024 ** 3;

const RESERVED = /^(postgres|template[01]|public|none|all|pgbouncer|replication|pg_.*|feitian_.*)$/;
const notReserved = (name: string): boolean => !RESERVED.test(name);
export const databaseName = z
  .string()
  .regex(/^[a-z]([a-z0-9-]{0,28}[a-z0-9])?$/, 'must be 1 to 30 lower-case letters, digits and "-", and begin with a letter')
  .refine(notReserved, 'is reserved in Postgres');
export const userName = z
  .string()
  .regex(/^[a-z][a-z0-9_-]{0,39}$/, 'must be 1 to 40 lower-case letters, digits, "_" and "-", and begin with a letter')
  .refine(notReserved, 'is reserved in Postgres');

/** `write`: as the owner. `replication`: also logical replication. */
export const ACCESSES = ['read', 'write', 'replication'] as const;

/** What people choose, and can change later. */
export const sizeFields = {
  instances: z.int('must be 1, 2 or 3').min(1, 'must be 1, 2 or 3').max(3, 'must be 1, 2 or 3'),
  cpu: z.number().positive(),
  memoryMiB: z.int().min(128, 'must be at least 128 MiB'),
  diskBytes: z.int().min(GIB / 2, 'must be at least 512 MiB'),
  /** PgBouncer shares the connections of the server between the transactions of clients. */
  pool: z.boolean(),
  /** How far back every moment can be restored. */
  keepMs: z.int().min(3_600_000, 'must be at least 1 hour'),
};
export const SIZE_DEFAULT = { instances: 1, cpu: 0.25, memoryMiB: 512, diskBytes: 10 * GIB, pool: false, keepMs: 7 * 86_400_000 };
export const majorVersion = z.int('must be a major version, such as 18').min(15, 'must be 15 or newer');

/** Where the backups of a database are. */
const backupsSchema = z.object({
  id: z.string(),
  /** A directory, or an S3 address. Absent: in Pangu. */
  backups: z.string().optional(),
});
export type Backups = z.output<typeof backupsSchema>;

export const databaseSchema = backupsSchema.extend({
  name: z.string(),
  /** Grows with each change. A keeper reports the last one that it has applied. */
  revision: z.int(),
  /**
   * Only while it is `creating` may a keeper make new files. Unless it is `open`, only the administrator can connect. Once it is `removing`, its
   * files may be gone, so it never opens again.
   */
  state: z.enum(['creating', 'open', 'closed', 'removing']),
  version: majorVersion,
  ...sizeFields,
  /** During a change, there may be more than `instances`. The first one makes the files of a new database. */
  nodes: z.array(z.string()),
  /** Patroni runs the instances. This stays so when only one is left. */
  isReplicated: z.boolean(),
  parameters: z.record(z.string(), z.string()),
  /** With the owner, who has the name of the database. `password`: which one of the passwords that the key gives. */
  users: z.record(z.string(), z.object({ access: z.enum([...ACCESSES, 'owner']), password: z.int() })),
  /** Of the routers. */
  port: z.int(),
  readPort: z.int(),
  /** A restored database: where it comes from. */
  origin: backupsSchema.extend({ name: z.string(), moment: z.union([z.number(), z.literal('latest')]) }).optional(),
  /** This node should become the synchronous standby, so that it can take over. */
  nextPrimary: z.string().optional(),
  /** A keeper stays with its build of Postgres until this changes. */
  build: z.int(),
  /** Only `node` runs. Once it is `begun`, that one stops too, and makes the files of the new version beside the old ones. */
  upgrade: z.object({ to: majorVersion, node: z.string(), begun: z.boolean() }).optional(),
  /** The files of this version are kept until the new one has a backup. */
  oldVersion: z.int().optional(),
  createdAtMs: z.number(),
  removedAtMs: z.number().optional(),
});
export type Database = z.output<typeof databaseSchema>;
