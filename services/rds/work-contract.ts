/** The documents of the workflows for databases, and what these answer. */
import { z } from 'zod';
import { ACCESSES, databaseName, majorVersion, sizeFields, userName } from './contract.ts';
import { parameterProblem } from './core/parameters.ts';

const common = { database: databaseName, user: z.string().min(1).max(100).default('default') };
const size = z.object(sizeFields).partial().shape;
const port = z.int().min(1_024).max(65_534);

const parametersOf = <Value extends z.ZodType<string | null>>(value: Value) =>
  z.record(z.string(), value).superRefine((parameters, context) => {
    for (const [name, text] of Object.entries(parameters)) {
      const message = parameterProblem(name, text ?? '');
      if (message) context.addIssue({ code: 'custom', path: [name], message });
    }
  });

const placeFields = {
  /** Of the routers; the next one is for reads. @default a free one */
  port: port.optional(),
  /** An absolute directory, or an S3 address. @default in Pangu */
  backups: z
    .string()
    .regex(/^(\/|s3:\/\/|file:\/\/)/, 'must be an absolute path, or s3://BUCKET/PREFIX')
    .optional(),
};

export const createSchema = z.strictObject({
  ...common,
  ...size,
  ...placeFields,
  version: majorVersion.optional(),
  parameters: parametersOf(z.string()).optional(),
});
export type Create = z.output<typeof createSchema>;

/** What is not given is as in the source. */
export const restoreSchema = z.strictObject({
  ...common,
  ...size,
  ...placeFields,
  /** The name of a database, also a removed one, or its id. */
  from: z.string().min(1),
  to: z.union([z.literal('latest'), z.iso.datetime({ offset: true })], 'must be "latest", or a time such as 2026-01-31T10:30:00Z'),
});
export type Restore = z.output<typeof restoreSchema>;

export const changeSchema = z.strictObject({
  ...common,
  ...size,
  /** Null returns to the default. */
  parameters: parametersOf(z.string().nullable()).optional(),
  /** Null removes a user. */
  users: z.record(userName, z.enum(ACCESSES).nullable()).optional(),
  /** These users get a new password. */
  newPasswords: z.array(userName).optional(),
  /** The instances on these nodes move to others. */
  leave: z.array(z.string().min(1)).optional(),
  /** Starts all instances anew, one after the other. */
  restart: z.boolean().optional(),
  /** Makes a base backup now, and restores it as a trial. */
  backUp: z.boolean().optional(),
});
export type Change = z.output<typeof changeSchema>;

/** `to`: a node. @default the synchronous standby */
export const switchoverSchema = z.strictObject({ ...common, to: z.string().min(1).optional() });
/** Without a version: to the newest minor version. */
export const upgradeSchema = z.strictObject({ ...common, version: majorVersion.optional() });
/** `force`: also if no last backup can be made. */
export const removeSchema = z.strictObject({ ...common, force: z.boolean().default(false) });

/** Any of the schemas above. */
export type DocumentSchema<Document> = z.ZodType<Document>;

/** Answer of the query `progress`. */
export interface DatabaseProgress {
  database: string;
  phase: 'running' | 'done' | 'failed' | 'cancelled';
  /** What it has done. The last one is under way. */
  steps: string[];
  startedAtMs: number;
  finishedAtMs?: number;
}

/** What each workflow returns. It has no password. */
export interface DatabaseResult {
  database: string;
  /** What has happened, for people. */
  summary: string;
}

/** What a node must have before an instance starts there. */
export interface Needs {
  version: number;
  /** The tools for standbys and upgrades, which the Postgres that Feitian brings lacks. */
  tools: boolean;
  patroni: boolean;
  pool: boolean;
  /** The pool must pass on replication connections. */
  poolsReplication?: boolean;
  /** Only a build with these extensions will do. */
  extensions?: readonly string[] | undefined;
  /** Look for a newer minor version to install. */
  newest?: boolean;
}

/** The workflows of a database have one id, so that the Web UI lists its history. */
export const databaseWorkflowId = (name: string): string => `rds-${name}`;
