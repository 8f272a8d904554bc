/**
 * The secret store. A secret is a named text that is stored encrypted. People set, list and remove secrets, and only the cluster's roles read values.
 *
 * A task refers to a secret by one of four kinds of *reference*:
 * - `SHOP_TOKEN`: a secret of the job's quota group, or of the nearest group above it that has one;
 * - `app:shop:API_KEY`: a secret of an app, for its scheduled commands and its release command;
 * - `connection:shop`: the URL of a connection, for the built-in tasks that use it;
 * - `bind:…`: the credentials of a binding. Only `bind` returns such a reference, and `secretReference` refuses it in a document.
 */

import { z } from 'zod';
import { FeitianError } from '../base/errors.ts';
import { callIntervalMsOf, connectionName, connectionSchema, SLOTS_MAX } from '../connections/contract.ts';
import { defineService, idempotentMethod, method } from '../kuafu/contract.ts';
import { resourceOf, rootResourceOf } from '../kuafu/resource-contract.ts';

export const SECRETS_CODES = [
  'UnknownSecret', // details.names
  'UnreadableSecret', // the value is damaged, or was encrypted with another key
  'InvalidSecret', // the value is empty, too long or not usable as an environment variable
  'TooManySecrets',
  'SecretInUse', // an app is bound to the secret
  'UnknownResource', // the database, bucket or table of a binding does not exist
  'CannotBind', // the cluster lacks a role, an address or a right that the binding needs
] as const;

export class SecretsError extends FeitianError<(typeof SECRETS_CODES)[number]> {
  static readonly codes = SECRETS_CODES;
}

/** Half of what Linux allows for one environment variable. */
export const VALUE_BYTES_MAX = 64 * 1024;
export const GROUP_SECRETS_MAX = 1_000;

/** JavaScript objects cannot hold the key `__proto__`, so that is no name. */
const NAME = /^(?!__proto__$)[A-Za-z_]\w{0,127}$/;
const NAME_RULE = 'must be 1 to 128 letters, digits and "_", and not begin with a digit';
const APP_REFERENCE = /^app:([a-z0-9-]{1,40}):([A-Za-z_]\w*)$/;

export const secretName = z.string().regex(NAME, NAME_RULE);
/** What `secrets` of a task may name. If submitters are checked, they need `secretPermissions` for these. */
export const secretReference = z.string().regex(new RegExp(`${NAME.source}|${APP_REFERENCE.source}`), NAME_RULE);

export const appReference = (application: string, name: string): string => `app:${application}:${name}`;

export function parseAppReference(reference: string): { application: string; name: string } | undefined {
  const [, application, name] = APP_REFERENCE.exec(reference) ?? [];
  return application && name ? { application, name } : undefined;
}

export const groupName = z
  .string()
  .min(1)
  .max(100)
  .refine((name) => name.split('/').every((part) => !['', '.', '..'].includes(part)), 'must be a name such as "research/search"');

/** The resources that a task or an app gets credentials for: an RDS database, an OSS bucket and an OTS table. */
export const bindingSchema = z.strictObject({
  database: z
    .string()
    .regex(/^[a-z0-9][a-z0-9-]{0,62}$/, 'must be the name of a database')
    .optional(),
  bucket: z
    .string()
    .regex(/^[a-z0-9][a-z0-9.-]{1,62}$/, 'must be the name of a bucket')
    .optional(),
  table: z
    .string()
    .regex(/^[\w.-]{3,255}$/, 'must be the name of a table')
    .optional(),
});
export type Binding = z.output<typeof bindingSchema>;

/** With `isReadOnly`, the key can't write to the bucket and the table. */
const grantedBindingSchema = bindingSchema.extend({ isReadOnly: z.literal(true).optional() });
export type GrantedBinding = z.output<typeof grantedBindingSchema>;

/** The variables of a binding. `secrets` has references, and `env` has plain values. */
const boundSchema = z.object({ secrets: z.record(z.string(), z.string()), env: z.record(z.string(), z.string()) });
export type Bound = z.output<typeof boundSchema>;

export const DATABASE_VARIABLE = 'DATABASE_URL';
export const BUCKET_VARIABLE = 'S3_BUCKET';
export const TABLE_VARIABLE = 'DYNAMODB_TABLE';

/** Where clients reach the services. A service that the cluster does not run is absent. */
export const endpointsSchema = z.object({
  routerHost: z.string().optional(),
  databasesHaveTls: z.boolean().optional(),
  oss: z.object({ endpoint: z.string(), region: z.string() }).optional(),
  ots: z.object({ endpoint: z.string(), region: z.string() }).optional(),
});
export type Endpoints = z.output<typeof endpointsSchema>;

export interface Permission {
  operation: 'read' | 'write' | 'run';
  resource: string;
}

/** What a submitter needs for a binding. `run` on a database's service already allows commands beside it, as its superuser. */
export function bindingPermissions({ database, bucket, table }: Binding, cluster: string): Permission[] {
  const readWrite = (resource: string): Permission[] => [
    { operation: 'read', resource },
    { operation: 'write', resource },
  ];
  return [
    ...(database === undefined ? [] : [{ operation: 'run', resource: resourceOf('dayu', cluster, `rds-${database}`) } as const]),
    ...(bucket === undefined ? [] : readWrite(resourceOf('oss', cluster, bucket))),
    ...(table === undefined ? [] : readWrite(resourceOf('ots', cluster, table))),
  ];
}

/** What a submitter needs for the references in `secrets`, besides `run` on the quota group. `run` on an app already reveals its secrets. */
export function secretPermissions(references: readonly string[], cluster: string): Permission[] {
  const applications = new Set(references.flatMap((reference) => parseAppReference(reference)?.application ?? []));
  return [...applications].map((application) => ({ operation: 'run', resource: resourceOf('dayu', cluster, application) }));
}

export const groupResource = ({ group }: { group: string }, cluster: string): string =>
  resourceOf('fuxi', cluster, 'quota', ...group.split('/'));

const entrySchema = z.object({ name: z.string(), group: z.string(), updatedAtMs: z.number(), updatedBy: z.string() });
export type SecretEntry = z.output<typeof entrySchema>;

const referencesSchema = z.object({ group: groupName, names: z.array(z.string()) });

const connectionChangeSchema = z.object({
  group: groupName,
  name: connectionName,
  url: z.string().max(VALUE_BYTES_MAX).optional(),
  database: bindingSchema.shape.database,
  slots: z.int().min(1).max(SLOTS_MAX).optional(),
  /** Null removes it. */
  rate: z.string().refine(callIntervalMsOf, 'must be a rate such as 10/s').nullable().optional(),
});
export type ConnectionChange = z.output<typeof connectionChangeSchema>;

/** The role `dayu-master` serves these calls. */
export const secretsService = defineService('secrets', {
  errors: SecretsError,
  methods: {
    /** `applications` are the apps that are bound to the secret. Errors: InvalidSecret, TooManySecrets. */
    set: idempotentMethod({
      request: z.object({ group: groupName, name: secretName, value: z.string() }),
      response: z.object({ applications: z.array(z.string()) }),
      access: { operation: 'write', on: groupResource },
    }),
    /** Errors: UnknownSecret, SecretInUse. */
    remove: method({ request: z.object({ group: groupName, name: secretName }), access: { operation: 'write', on: groupResource } }),
    /** The secrets that jobs of the group see, by name. Needs `run` or `write` on the group. */
    list: idempotentMethod({
      request: z.object({ group: groupName }),
      response: z.object({ secrets: z.array(entrySchema) }),
      access: 'identified',
    }),
    /** Fields that are left out keep their values. `database` is one of RDS. Errors: InvalidSecret, TooManySecrets, UnknownResource. */
    setConnection: idempotentMethod({
      request: connectionChangeSchema,
      response: connectionSchema,
      access: { operation: 'write', on: groupResource },
    }),
    /** Errors: UnknownSecret. */
    removeConnection: method({
      request: z.object({ group: groupName, name: connectionName }),
      access: { operation: 'write', on: groupResource },
    }),
    /** The connections that jobs of the group see. Needs `run` or `write` on the group. */
    listConnections: idempotentMethod({
      request: z.object({ group: groupName }),
      response: z.object({ connections: z.array(connectionSchema) }),
      access: 'identified',
    }),
    missing: idempotentMethod({
      request: referencesSchema,
      response: z.object({ names: z.array(z.string()) }),
      access: { operation: 'admin', on: rootResourceOf('fuxi') },
    }),
    /** Only Tubo, the worker and Dayu's master have this right. Errors: UnknownSecret, UnreadableSecret. */
    read: idempotentMethod({
      request: referencesSchema,
      response: z.object({ values: z.record(z.string(), z.string()) }),
      access: { operation: 'peer', on: rootResourceOf('dayu') },
    }),
    /** Errors: UnknownResource, CannotBind. */
    bind: idempotentMethod({
      request: z.object({ group: groupName, binding: grantedBindingSchema }),
      response: boundSchema,
      access: { operation: 'admin', on: rootResourceOf('fuxi') },
    }),
  },
});
