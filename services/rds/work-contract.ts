/** Input documents and results of the RDS workflows. */
import { z } from 'zod';
import { ACCESSES, databaseName, majorVersion, sizeFields, userName } from './contract.ts';
import { parameterProblem } from './core/parameters.ts';

export const commonFields = { database: databaseName, user: z.string().min(1).max(100).default('default') };
const size = z.object(sizeFields).partial().shape;
const port = z.int().min(1_024).max(65_534);

const parametersOf = <Value extends z.ZodType<string | null>>(value: Value) =>
  z.record(z.string(), value).superRefine((parameters, context) => {
    for (const [name, text] of Object.entries(parameters)) {
      const message = parameterProblem(name, text ?? '');
      if (message) context.addIssue({ code: 'custom', path: [name], message });
    }
  });

const locationFields = {
  /** Router port for the primary; the next port is for reads. @default a free port */
  port: port.optional(),
  /** Where backups are stored: an absolute directory, or an S3 URL. @default in Pangu */
  backups: z
    .string()
    .regex(/^(\/|s3:\/\/|file:\/\/)/, 'must be an absolute path, or s3://BUCKET/PREFIX')
    .optional(),
};

export const createSchema = z.strictObject({
  ...commonFields,
  ...size,
  ...locationFields,
  version: majorVersion.optional(),
  /** The default sort order of text. @default by code point */
  locale: z
    .string()
    .regex(/^(C|POSIX|[a-z]{2,3}([-_][A-Za-z0-9]{1,8})*)(\.(UTF|utf)-?8)?$/, 'must be a locale such as de-DE or en_US.UTF-8')
    .optional(),
  parameters: parametersOf(z.string()).optional(),
});
export type Create = z.output<typeof createSchema>;

/** Restores the database `from`, as of the time `to`, as a new database. Omitted fields default to those of the source. */
export const restoreSchema = z.strictObject({
  ...commonFields,
  ...size,
  ...locationFields,
  /** The name or id of a database, which may have been removed. */
  from: z.string().min(1),
  to: z.union([z.literal('latest'), z.iso.datetime({ offset: true })], 'must be "latest", or a time such as 2026-01-31T10:30:00Z'),
});
export type Restore = z.output<typeof restoreSchema>;

export const changeSchema = z.strictObject({
  ...commonFields,
  ...size,
  /** Null resets a parameter to its default. */
  parameters: parametersOf(z.string().nullable()).optional(),
  /** Null removes a user. */
  users: z.record(userName, z.enum(ACCESSES).nullable()).optional(),
  newPasswords: z.array(userName).optional(),
  /** Installs these on all nodes, and creates them in the database. */
  extensions: z
    .array(z.string().regex(/^[\w-]{1,63}$/, 'must be the name of an extension'))
    .min(1)
    .optional(),
  /** Moves the instances on these nodes to other nodes. */
  leave: z.array(z.string().min(1)).optional(),
  /** Restarts all instances, one after the other. */
  restart: z.boolean().optional(),
  /** Makes a base backup now, and test-restores it. */
  backUp: z.boolean().optional(),
});
export type Change = z.output<typeof changeSchema>;

/** `to`: a node. @default the synchronous standby */
export const switchoverSchema = z.strictObject({ ...commonFields, to: z.string().min(1).optional() });
/** Without a version, upgrades to the newest minor version. */
export const upgradeSchema = z.strictObject({ ...commonFields, version: majorVersion.optional() });
/** `force`: remove the database even if no final backup can be made. */
export const removeSchema = z.strictObject({ ...commonFields, force: z.boolean().default(false) });

/** The result of each workflow. It never contains a password. */
export interface DatabaseResult {
  database: string;
  summary: string;
}

/** The programs that a node must have before an instance starts there. `version`: Postgres's major version. `pool`: the pooler PgBouncer. */
export interface ProgramNeeds {
  version: number;
  /** The tools for standbys and upgrades, which Feitian's bundled Postgres lacks. */
  tools: boolean;
  patroni: boolean;
  pool: boolean;
  /** PgBouncer must support replication connections. */
  poolsReplication?: boolean;
  /** The build must have these extensions. */
  extensions?: readonly string[] | undefined;
  /** Check for a newer minor version to install. */
  newest?: boolean;
}

/** All workflows of a database share one id, so that the Web UI lists the database's history. */
export const databaseWorkflowId = (name: string): string => `rds-${name}`;
