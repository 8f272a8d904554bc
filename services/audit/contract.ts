import { z } from 'zod';
import { defineService, idempotentMethod, KuafuError } from '../kuafu/contract.ts';
import type { Caller } from '../kuafu/guard-contract.ts';

/**
 * `temporal`: the gate. `command`: what `feitian` reports about its calls to a Temporal without one. `pages`: their buttons, without a gate.
 * `audit`: the log's notices about itself.
 */
export const ENTRANCES = ['rpc', 'sql', 'iceberg', 's3', 'ots', 'temporal', 'command', 'pages', 'audit'] as const;
export const LOGIN = 'login';

export interface Actor {
  /** The identity, such as `user/alice`. Absent for anonymous callers, and for access keys, whose names the store looks up. */
  readonly user?: string | undefined;
  /** The identity that delegated the key, or that owns the access key. */
  readonly owner?: string | undefined;
  /** The fingerprint of a key, or the id of an access key. */
  readonly key?: string | undefined;
  /** The caller's IP address. */
  readonly address?: string | undefined;
}

export interface Access {
  readonly action: string;
  readonly resource?: string | undefined;
  /** Why the access was refused. Absent if it was allowed. */
  readonly refusal?: string | undefined;
}

export type Entrance = (typeof ENTRANCES)[number];

export interface AuditLog {
  /** Never throws, and never waits for the network. */
  record(entrance: Entrance, actor: Actor, access: Access): void;
}

/** Records an access of one caller at one entrance. */
export type RecordAccess = (access: Access) => void;

/** `peer` is a Kuafu address. Its port is dropped, because it differs for each connection. */
export const callerActor = ({ name, from, key }: Caller, peer = ''): Actor => ({
  user: key === '' ? undefined : name,
  owner: from,
  key,
  address: /^\w+:\/\/\[?(.*?)\]?:\d+$/.exec(peer)?.[1] ?? peer,
});

/** Equal events share a record within one such period, and budgets last for it. */
export const WINDOW_MS = 60_000;
/** Keeps a message below Kuafu's limit, even if all texts have their maximum length. */
export const RECORDS_PER_CALL_MAX = 500;

const text = z.string().refine((value) => !value.includes('\0'), 'must not contain NUL');
const timeMs = z.number().min(0).max(Date.UTC(9999, 0));

/** Texts that are unknown or don't apply are empty. */
export const recordSchema = z.object({
  id: text,
  atMs: timeMs,
  lastAtMs: timeMs,
  count: z.int().positive(),
  // Not an enum, because during an upgrade a newer process may know more entrances.
  entrance: text,
  user: text,
  owner: text,
  key: text,
  address: text,
  action: text,
  resource: text,
  outcome: z.enum(['allowed', 'refused', 'lost']),
  reason: text,
});
export type AuditRecord = z.output<typeof recordSchema>;

/** `server`: the identity of the process that sent the record. */
const storedSchema = recordSchema.extend({ server: text });
export type StoredRecord = z.output<typeof storedSchema>;

const querySchema = z.object({
  /** A name such as `alice` or `service/backup`, a fingerprint, or the id of an access key. */
  user: text.min(1).optional(),
  sinceMs: timeMs,
  onlyRefused: z.boolean().optional(),
  /** The last record of the previous page. */
  before: z.object({ atMs: timeMs, id: text }).optional(),
  limit: z.int().min(1).max(RECORDS_PER_CALL_MAX),
});
export type AuditQuery = z.output<typeof querySchema>;

/** Every process of the cluster may read the revocations, and no ordinary user. So this right identifies processes, also with tokens of older versions. */
export const processResource = (cluster: string): string => `zhongkui://${cluster}/revoked`;

export const logResource = (cluster: string): string => `zhongkui://${cluster}/audit`;

export const RETENTION_DAYS_MAX = 36_500;
const retentionSchema = z.object({ days: z.int().min(1).max(RETENTION_DAYS_MAX) });

export const auditService = defineService('audit', {
  errors: KuafuError,
  methods: {
    append: idempotentMethod({
      request: z.object({ records: z.array(recordSchema).min(1).max(RECORDS_PER_CALL_MAX) }),
      access: { operation: 'read', on: (_, cluster) => processResource(cluster) },
    }),
    retention: idempotentMethod({ response: retentionSchema, access: 'identified' }),
    setRetention: idempotentMethod({
      request: retentionSchema,
      response: retentionSchema,
      access: { operation: 'admin', on: (_, cluster) => logResource(cluster) },
    }),
    /** Lists records, newest first. Others' records need `read` on `zhongkui://<cluster>/audit`. Errors: PermissionDenied. */
    list: idempotentMethod({ request: querySchema, response: z.object({ records: z.array(storedSchema) }), access: 'identified' }),
  },
});

const commandSchema = z.object({
  action: z.string(),
  resources: z.array(z.string()).max(RECORDS_PER_CALL_MAX),
  refusal: z.string().optional(),
});

export const commandAuditService = defineService('audit-commands', {
  errors: KuafuError,
  methods: {
    /** Records an action of the caller. The server adds the identity, the address and the time. */
    report: idempotentMethod({ request: commandSchema, access: 'identified' }),
  },
});
