/** The RPC interface of a keeper, the process that runs one Postgres instance. */
import { z } from 'zod';
import { archiveStatusSchema } from '../archive/contract.ts';
import { defineService, idempotentMethod } from '../kuafu/contract.ts';
import { resourceOf, rootResourceOf } from '../kuafu/resource-contract.ts';
import { internalsOf } from '../zhongkui/owners-contract.ts';
import { applicationOf, majorVersion, RdsError } from './contract.ts';
import { countsSchema, dumpSourceSchema, panguPath } from './transfer-contract.ts';

/** How full the disk is. `warning` changes nothing. At `readOnly` writes are refused, at `closed` also connections. */
export const DISK_LEVELS = ['ok', 'warning', 'readOnly', 'closed'] as const;
export type DiskLevel = (typeof DISK_LEVELS)[number];

/** Result of the last test restore. */
export const checkSchema = z.object({ atMs: z.number(), problem: z.string().optional() });

const names = z.array(z.string());

/** What an instance's data uses that matters when its Postgres build (the installed binaries) or the primary changes. */
const inventorySchema = z.object({
  extensions: names,
  /** Extensions in use that the Postgres build lacks. They are not listed in `extensions`. */
  missingExtensions: names,
  /** ICU and libc collations: the version that sorted the indexes (`recorded`), and the build's version (`actual`). */
  collations: z.array(z.object({ name: z.string(), recorded: z.string(), actual: z.string().nullable() })),
  subscriptions: names,
  logicalSlots: names,
  /** Includes the slots of standbys. */
  physicalSlots: names,
  /** Non-empty unlogged tables, as `database.schema.table`. Only a primary has any. */
  unloggedTables: names,
});
export type Inventory = z.output<typeof inventorySchema>;

/** The Postgres build that an instance runs. `bin`: the directory of its binaries. `version`: such as `18.6`. */
export const buildRecordSchema = z.object({ bin: z.string(), version: z.string(), inventory: inventorySchema });
export type BuildRecord = z.output<typeof buildRecordSchema>;

/** `notes`: what the last restore or upgrade changed or left out. `rebuiltIndexes`: the count since Postgres started. */
const inspectionSchema = z.object({
  inventory: inventorySchema.optional(),
  notes: names,
  rebuiltIndexes: z.int(),
  availableExtensions: names.optional(),
});
export type Inspection = z.output<typeof inspectionSchema>;

export const instanceSchema = z.object({
  node: z.string(),
  /** `host:port` of Postgres. The port changes with each start of the keeper. */
  address: z.string().optional(),
  /** The newest revision of the record that the keeper has applied. */
  revision: z.int(),
  /** `copying`: restoring, or copying from the primary. `resting`: stopped, as the record demands. `upgrading`: upgrading or rebuilding indexes. */
  state: z.enum(['resting', 'copying', 'starting', 'primary', 'standby', 'upgrading', 'upgraded', 'notUpgraded']),
  /** Why the instance is not running. */
  problem: z.string().optional(),
  version: z.string().optional(),
  build: buildRecordSchema.optional(),
  /** Whether the routers send clients to this instance. */
  isRouted: z.boolean().optional(),
  /** Primary only: the standbys that are streaming. `lagBytes`: WAL that a standby has not replayed. */
  standbys: z.array(z.object({ node: z.string(), isSynchronous: z.boolean(), lagBytes: z.number() })).optional(),
  /** A changed parameter takes effect only with a restart. */
  needsRestart: z.boolean().optional(),
  connections: z.object({ open: z.int(), max: z.int() }).optional(),
  /** `usedBytes` includes the WAL. `freeBytes` is the free space of the node's disk. */
  disk: z.object({ usedBytes: z.number(), freeBytes: z.number(), level: z.enum(DISK_LEVELS) }).optional(),
  /** Replication slots whose WAL was removed, so that their clients can't continue. */
  lostSlots: z.array(z.string()).optional(),
  /** Subscriptions that may have missed changes, because they ran before the indexes were rebuilt for another collation version. */
  doubtfulSubscriptions: names.optional(),
  /** A note on each `alter system` setting that the keeper has reverted since it started. */
  revertedSettings: names.optional(),
  /** Primary only. */
  backups: archiveStatusSchema.extend({ check: checkSchema.optional() }).optional(),
  /** The newest WAL segment that the primary is done archiving. */
  archived: z.string().optional(),
});
export type DatabaseInstance = z.output<typeof instanceSchema>;

export const KEEPER_SERVICE = 'rds-keeper';

const keeperRequest = z.object({ database: z.string() });
const access = (operation: 'read' | 'run') =>
  ({
    operation,
    on: ({ database }: { database: string }, cluster: string) =>
      operation === 'read' ? resourceOf('dayu', cluster, applicationOf(database)) : internalsOf(applicationOf(database), cluster),
  }) as const;

/** A transfer names any file of Pangu, and runs a dump as the superuser. */
const transferAccess = { operation: 'admin', on: rootResourceOf('pangu') } as const;
const importRequest = keeperRequest.extend({ source: dumpSourceSchema });
const notes = z.object({ notes: names });

export const keeperService = defineService(KEEPER_SERVICE, {
  errors: RdsError,
  methods: {
    status: idempotentMethod({ request: keeperRequest, response: instanceSchema, access: access('read') }),
    /** Refreshes the inventory, if Postgres is running. */
    inspect: idempotentMethod({ request: keeperRequest, response: inspectionSchema, access: access('run') }),
    /** Asks Postgres whether it accepts these values. `changed`: the names whose value is new. Errors: InvalidParameter. */
    checkParameters: idempotentMethod({
      request: keeperRequest.extend({ parameters: z.record(z.string(), z.string()), changed: z.array(z.string()) }),
      response: z.object({ needsRestart: z.boolean() }),
      access: access('run'),
    }),
    /** Restarts Postgres if a parameter needs that. */
    restartIfNeeded: idempotentMethod({ request: keeperRequest, access: access('run') }),
    /** Primary only: hands over to the synchronous standby. Errors: NotPossible, which may be transient. */
    switchover: idempotentMethod({ request: keeperRequest.extend({ to: z.string() }), access: access('run') }),
    /** Primary only: resolves when every commit is in the archive. Errors: BackupFailed. */
    flushLog: idempotentMethod({ request: keeperRequest, access: access('run') }),
    /** Primary only: makes a base backup (`isNew`: even if one exists) and test-restores it. `problem`: why that failed. Errors: BackupFailed. */
    backUp: idempotentMethod({
      request: keeperRequest.extend({ isNew: z.boolean() }),
      response: z.object({ problem: z.string().optional() }),
      access: access('run'),
    }),
    /** Primary only: runs the checks for an upgrade while Postgres is online. Errors: PostgresFailed, NoRoom. */
    checkUpgrade: idempotentMethod({ request: keeperRequest.extend({ to: majorVersion }), access: access('run') }),
    /** Primary only. Errors: PostgresFailed. */
    createExtensions: idempotentMethod({ request: keeperRequest.extend({ extensions: names }), access: access('run') }),
    /** Primary only, like the following. See `transfer/`. Errors: TransferFailed; NotPossible, which is transient. */
    planImport: idempotentMethod({ request: importRequest, response: notes.extend({ extensions: names }), access: transferAccess }),
    loadImport: idempotentMethod({ request: importRequest, response: countsSchema.extend({ oid: z.int() }), access: transferAccess }),
    publishImport: idempotentMethod({
      request: keeperRequest.extend({ oid: z.int().positive() }),
      response: notes,
      access: transferAccess,
    }),
    discardImport: idempotentMethod({ request: keeperRequest, access: transferAccess }),
    planExport: idempotentMethod({ request: keeperRequest, response: notes, access: transferAccess }),
    exportDump: idempotentMethod({ request: keeperRequest.extend({ file: panguPath }), response: countsSchema, access: transferAccess }),
  },
});
