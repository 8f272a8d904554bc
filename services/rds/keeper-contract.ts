/** What the keeper of an instance says and does on request. */
import { z } from 'zod';
import { archiveStatusSchema } from '../archive/contract.ts';
import { defineService, idempotentMethod } from '../kuafu/contract.ts';
import { resourceOf } from '../kuafu/resource-contract.ts';
import { applicationOf, majorVersion, RdsError } from './contract.ts';

/** `warning` changes nothing. At `readOnly` writes are refused, at `closed` also connections. */
export const DISK_LEVELS = ['ok', 'warning', 'readOnly', 'closed'] as const;
export type DiskLevel = (typeof DISK_LEVELS)[number];

/** The last trial restore. */
export const checkSchema = z.object({ atMs: z.number(), problem: z.string().optional() });

const names = z.array(z.string());

/** What the databases of an instance use. */
const inventorySchema = z.object({
  extensions: names,
  /** Those that its build lacks. They are not among `extensions`. */
  missingExtensions: names,
  /** Those of ICU and of the C library, with the version that has sorted the indexes, and the one of the build. */
  collations: z.array(z.object({ name: z.string(), recorded: z.string(), actual: z.string().nullable() })),
  subscriptions: names,
  logicalSlots: names,
  /** Also those of standbys. */
  physicalSlots: names,
  /** Those with rows, as `database.schema.table`. Only a primary has any. */
  unloggedTables: names,
});
export type Inventory = z.output<typeof inventorySchema>;

/** The build of Postgres that an instance runs. `bin`: the directory of its programs. */
export const buildRecordSchema = z.object({ bin: z.string(), version: z.string(), inventory: inventorySchema });
export type BuildRecord = z.output<typeof buildRecordSchema>;

/** `notes`: what the restore or upgrade that made the files has changed or left out. `rebuiltIndexes`: since Postgres started. */
const inspectionSchema = z.object({ inventory: inventorySchema.optional(), notes: names, rebuiltIndexes: z.int() });
export type Inspection = z.output<typeof inspectionSchema>;

export const instanceSchema = z.object({
  node: z.string(),
  /** Of the record, as far as it is applied. */
  revision: z.int(),
  /** `copying`: it makes its files, by a restore or from the primary. `resting`: the record says that it should not run. `upgrading`: also while it rebuilds indexes. */
  state: z.enum(['resting', 'copying', 'starting', 'primary', 'standby', 'upgrading', 'upgraded', 'notUpgraded']),
  /** Why it does not run. */
  problem: z.string().optional(),
  /** Such as `18.6`. */
  version: z.string().optional(),
  build: buildRecordSchema.optional(),
  /** Whether the routers lead clients here. */
  isRouted: z.boolean().optional(),
  /** Of the primary: those that follow it now. `lagBytes`: log that they have not applied. */
  standbys: z.array(z.object({ node: z.string(), isSynchronous: z.boolean(), lagBytes: z.number() })).optional(),
  /** A changed parameter takes effect only with a restart. */
  needsRestart: z.boolean().optional(),
  connections: z.object({ open: z.int(), max: z.int() }).optional(),
  /** `usedBytes`: with all log. `freeBytes`: of the node's disk. */
  disk: z.object({ usedBytes: z.number(), freeBytes: z.number(), level: z.enum(DISK_LEVELS) }).optional(),
  /** Replication slots whose log was removed, so that their clients can't continue. */
  lostSlots: z.array(z.string()).optional(),
  /** Subscriptions that ran before the indexes were rebuilt for another collation version. */
  doubtfulSubscriptions: names.optional(),
  /** A note on each setting of `alter system` that the keeper has taken back since it started. */
  revertedSettings: names.optional(),
  /** Of the primary. */
  backups: archiveStatusSchema.extend({ check: checkSchema.optional() }).optional(),
  /** The last segment of the log that the primary no longer has to archive. */
  archived: z.string().optional(),
});
export type DatabaseInstance = z.output<typeof instanceSchema>;

export const KEEPER_SERVICE = 'rds-keeper';
/** The name under which a keeper is registered. */
export const keeperName = (id: string, node: string): string => `${id}.${node}`;

const named = z.object({ database: z.string() });
const access = (operation: 'read' | 'run') =>
  ({
    operation,
    on: ({ database }: { database: string }, cluster: string) => resourceOf('dayu', cluster, applicationOf(database)),
  }) as const;

export const keeperService = defineService(KEEPER_SERVICE, {
  errors: RdsError,
  methods: {
    status: idempotentMethod({ request: named, response: instanceSchema, access: access('read') }),
    /** Takes the inventory now, if Postgres runs. */
    inspect: idempotentMethod({ request: named, response: inspectionSchema, access: access('run') }),
    /** Asks Postgres whether it accepts these values. `changed`: the names whose value is new. Errors: InvalidParameter. */
    checkParameters: idempotentMethod({
      request: named.extend({ parameters: z.record(z.string(), z.string()), changed: z.array(z.string()) }),
      response: z.object({ needsRestart: z.boolean() }),
      access: access('run'),
    }),
    /** Restarts Postgres if a parameter needs that. */
    restartIfNeeded: idempotentMethod({ request: named, access: access('run') }),
    /** Of the primary: hands over to its synchronous standby. Errors: NotPossible, which may pass. */
    switchover: idempotentMethod({ request: named.extend({ to: z.string() }), access: access('run') }),
    /** Of the primary: resolves when everything that was committed is in the archive. Errors: BackupFailed. */
    flushLog: idempotentMethod({ request: named, access: access('run') }),
    /** Of the primary: makes a base backup, and restores it as a trial. `isNew`: also if there is one. `problem`: of the trial. Errors: BackupFailed. */
    backUp: idempotentMethod({
      request: named.extend({ isNew: z.boolean() }),
      response: z.object({ problem: z.string().optional() }),
      access: access('run'),
    }),
    /** Of the primary: looks for what would stop an upgrade, while Postgres runs. Errors: PostgresFailed, NoRoom. */
    checkUpgrade: idempotentMethod({ request: named.extend({ to: majorVersion }), access: access('run') }),
  },
});
