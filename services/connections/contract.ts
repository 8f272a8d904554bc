/** Connections to the databases and buckets outside the cluster. The secret store keeps their URLs. */
import { z } from 'zod';
import { FeitianError } from '../base/errors.ts';
import { DAY_MS, parseMs } from '../base/units.ts';

export const CONNECTION_CODES = [
  'Refused', // no retry can help: a wrong password, a missing table, a type or value that would change
  'Unavailable', // the server can't be reached, or the connection broke
] as const;
export class ConnectionError extends FeitianError<(typeof CONNECTION_CODES)[number]> {
  static readonly codes = CONNECTION_CODES;
}

export const CONNECTION_KINDS = ['postgres', 'mysql', 's3'] as const;
export type ConnectionKind = (typeof CONNECTION_KINDS)[number];

const KINDS = new Map<string, ConnectionKind>([
  ['postgres', 'postgres'],
  ['postgresql', 'postgres'],
  ['mysql', 'mysql'],
  ['mariadb', 'mysql'],
  ['s3', 's3'],
]);
export const kindOfUrl = (url: string): ConnectionKind | undefined => KINDS.get(/^(\w+):\/\//.exec(url)?.[1] ?? '');

/** `connection set` tries a URL under the name `<name>.new`, so that a wrong one replaces nothing. */
export const CANDIDATE_SUFFIX = '.new';
export const connectionName = z
  .string()
  .regex(/^[a-z][a-z0-9_-]{0,62}(\.new)?$/, 'must be a name of lowercase letters, digits, "_" and "-"');

/** The secret that has a connection's URL. A document can't name it in `secrets`. */
export const connectionReference = (name: string): string => `connection:${name}`;

export const SLOTS_MAX = 10_000;
export const DATABASE_SLOTS_DEFAULT = 4;

/** The time between two calls at a rate such as `10/s`, `600/m` or `100/15m`. Undefined if that is no rate. */
export function callIntervalMsOf(rate: string): number | undefined {
  const [, calls, count, unit] = /^([1-9]\d{0,6})\/([1-9]\d{0,3})?([smhd])$/.exec(rate) ?? [];
  const intervalMs = parseMs(`${count ?? 1}${unit}`)! / Number(calls);
  return intervalMs <= DAY_MS ? intervalMs : undefined;
}

/** A connection without its credentials. One without a `kind` has only slots and a rate, for `uses`. */
export const connectionSchema = z.object({
  name: z.string(),
  /** The quota group that owns it. */
  group: z.string(),
  kind: z.enum(CONNECTION_KINDS).optional(),
  /** The server with its database or bucket. */
  address: z.string().optional(),
  slots: z.int().optional(),
  rate: z.string().optional(),
  updatedAtMs: z.number(),
  updatedBy: z.string(),
});
export type Connection = z.output<typeof connectionSchema>;
