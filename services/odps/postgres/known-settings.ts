/** The settings that Postgres clients can `set` and `show`. Each accepts only values for which the server really behaves like Postgres. */
import { DEFAULT_GROUP } from '../../fuxi/groups-contract.ts';
import { DEFAULT_SCHEMA, isDefaultSchema, TEMPORARY_SCHEMA } from '../core/table-name.ts';

/** Clients choose their catalogue queries by this version. The queries for later versions use features that DuckDB lacks. */
const VERSION = '14.0';
export const SERVER_VERSION = `PostgreSQL ${VERSION} (Feitian)`;

export const QUOTA_GROUP = 'quota_group';

export interface AcceptedValues {
  /** @returns the value as `show` displays it, or undefined if it is refused */
  parse(value: string): string | undefined;
  readonly hint: string;
  /** Postgres accepts more values, so a refusal means "not supported" rather than "invalid". */
  readonly isSubset?: true;
}

export interface Setting {
  readonly name: string;
  readonly value: string;
  /** Each change is sent to the client as ParameterStatus. */
  readonly reported?: true;
  /** Absent for read-only settings. */
  readonly values?: AcceptedValues;
}

const TEXT: AcceptedValues = { parse: (value) => value, hint: '' };

const BOOLEAN: AcceptedValues = {
  parse: (value) => (/^(on|t|true|y|yes|1)$/i.test(value) ? 'on' : /^(off|f|false|n|no|0)$/i.test(value) ? 'off' : undefined),
  hint: 'Use on or off.',
};

const oneOf = (...names: string[]): AcceptedValues => ({
  parse: (value) => names.find((name) => name === value.toLowerCase()),
  hint: `Use one of: ${names.join(', ')}.`,
});

/** A setting with one supported value: `show` displays it as `shown`, and `spellings` matches the accepted ways to write it. */
const only = (shown: string, spellings: RegExp, hint = `Only "${shown}" is supported.`): AcceptedValues => ({
  parse: (value) => (spellings.test(value) ? shown : undefined),
  hint,
  isSubset: true,
});

const UNIT_MS: Readonly<Record<string, number>> = { d: 86_400_000, h: 3_600_000, min: 60_000, s: 1_000, ms: 1 };
/** The limit in Postgres, and also of Node's timers. */
const DURATION_MS_MAX = 2 ** 31 - 1;

/** @returns NaN if the value is not a duration */
export function durationMs(value: string): number {
  const [, count, unit = 'ms'] = /^\s*(\d+(?:\.\d+)?)\s*(d|h|min|s|ms)?\s*$/.exec(value) ?? [];
  return Math.ceil(Number(count) * UNIT_MS[unit]!);
}

const DURATION: AcceptedValues = {
  parse(value) {
    const ms = durationMs(value);
    if (!(ms <= DURATION_MS_MAX)) return undefined;
    const [unit, unitMs] = Object.entries(UNIT_MS).find(([, unitMs]) => ms % unitMs === 0)!;
    return ms === 0 ? '0' : `${ms / unitMs}${unit}`;
  },
  hint: 'Use a duration of at most 24 days, such as 500ms, 30s or 5min, or 0 for none.',
};

const ENCODING: AcceptedValues = {
  // SQL_ASCII means no conversion, which is what this server does anyway. psql requests it in the C locale.
  parse: (value) => ({ utf8: 'UTF8', unicode: 'UTF8', sqlascii: 'SQL_ASCII' })[value.toLowerCase().replace(/[\W_]/g, '')],
  hint: 'Only UTF8 is supported. For psql, set PGCLIENTENCODING=UTF8.',
  isSubset: true,
};

/** The engine's names of the schemas in a `search_path`. `$user` names none, and `pg_catalog` is always searched. */
export function searchedSchemas(path: string): string[] {
  const names = path
    .toLowerCase()
    .split(',')
    .map((name) =>
      name
        .trim()
        .replace(/^"(.*)"$/, '$1')
        .replaceAll('""', '"'),
    );
  return names
    .filter((name) => !['', '$user', 'pg_catalog'].includes(name))
    .map((name) => (name === 'pg_temp' ? TEMPORARY_SCHEMA : isDefaultSchema(name) ? DEFAULT_SCHEMA : name));
}

const FLOAT_DIGITS: AcceptedValues = {
  ...oneOf('1', '2', '3'),
  hint: 'Floats always have their shortest exact text. Use 1, 2 or 3.',
  isSubset: true,
};
const ISOLATION = oneOf('read uncommitted', 'read committed', 'repeatable read', 'serializable');

/** From most to least verbose. */
export const MESSAGE_LEVELS = ['debug5', 'debug4', 'debug3', 'debug2', 'debug1', 'debug', 'log', 'info', 'notice', 'warning', 'error'];

export const SETTINGS: readonly Setting[] = [
  { name: 'server_version', value: `${VERSION} (Feitian)`, reported: true },
  { name: 'server_version_num', value: '140000' },
  { name: 'server_encoding', value: 'UTF8', reported: true },
  { name: 'integer_datetimes', value: 'on', reported: true },
  { name: 'is_superuser', value: 'off', reported: true },
  { name: 'in_hot_standby', value: 'off', reported: true },
  { name: 'session_authorization', value: '', reported: true },
  { name: 'max_identifier_length', value: '63' },
  { name: 'max_index_keys', value: '32' },
  { name: 'block_size', value: '8192' },
  { name: 'lc_collate', value: 'C' },
  { name: 'lc_ctype', value: 'C' },
  { name: 'client_encoding', value: 'UTF8', reported: true, values: ENCODING },
  { name: 'DateStyle', value: 'ISO, MDY', reported: true, values: only('ISO, MDY', /^(iso|mdy|us)( *, *(iso|mdy|us))?$/i) },
  { name: 'IntervalStyle', value: 'postgres', reported: true, values: only('postgres', /^postgres$/i) },
  { name: 'standard_conforming_strings', value: 'on', reported: true, values: only('on', /^(on|true|yes|1)$/i) },
  { name: 'bytea_output', value: 'hex', values: only('hex', /^hex$/i) },
  {
    name: 'TimeZone',
    value: 'UTC',
    reported: true,
    values: only('UTC', /^(etc\/)?(utc|gmt|zulu)$/i, "The time zone is always UTC. Convert values, as in: t at time zone 'Europe/Berlin'."),
  },
  { name: 'application_name', value: '', reported: true, values: TEXT },
  {
    name: 'search_path',
    value: '"$user", public',
    values: {
      parse: (value) => (/information_schema/i.test(value) ? undefined : value),
      hint: 'Write information_schema in front of its views.',
      isSubset: true,
    },
  },
  { name: 'default_transaction_read_only', value: 'off', reported: true, values: BOOLEAN },
  { name: 'transaction_read_only', value: 'off', values: BOOLEAN },
  { name: 'default_transaction_isolation', value: 'repeatable read', values: ISOLATION },
  { name: 'transaction_isolation', value: 'repeatable read', values: ISOLATION },
  // A read-only transaction never fails with a conflict, which is all that `deferrable` asks for.
  { name: 'default_transaction_deferrable', value: 'off', values: BOOLEAN },
  { name: 'transaction_deferrable', value: 'off', values: BOOLEAN },
  { name: 'extra_float_digits', value: '1', values: FLOAT_DIGITS },
  { name: 'client_min_messages', value: 'notice', values: oneOf(...MESSAGE_LEVELS) },
  { name: 'statement_timeout', value: '0', values: DURATION },
  { name: 'idle_in_transaction_session_timeout', value: '0', values: DURATION },
  { name: 'idle_session_timeout', value: '0', values: DURATION },
  // Open transactions hold no locks, so no statement waits for one.
  { name: 'lock_timeout', value: '0', values: DURATION },
  // These three can be ignored, since they only permit something: row-level security, JIT, and replying before a commit is durable.
  { name: 'row_security', value: 'on', values: BOOLEAN },
  { name: 'jit', value: 'off', values: BOOLEAN },
  {
    name: 'synchronous_commit',
    value: 'on',
    values: { ...BOOLEAN, parse: (value) => oneOf('local').parse(value) ?? BOOLEAN.parse(value), isSubset: true },
  },
  { name: QUOTA_GROUP, value: DEFAULT_GROUP, values: TEXT },
];

const BY_NAME = new Map(SETTINGS.map((setting) => [setting.name.toLowerCase(), setting]));

/** Finds a setting by its lowercase name. A name with a dot is a custom setting of the client. */
export const findSetting = (name: string): Setting | undefined =>
  BY_NAME.get(name) ?? (name.includes('.') ? { name, value: '', values: TEXT } : undefined);

/** Settings that last for one transaction. Each starts with the value of its `default_…` setting. */
export const TRANSACTION_MODES = ['transaction_isolation', 'transaction_read_only', 'transaction_deferrable'] as const;
export type TransactionMode = (typeof TRANSACTION_MODES)[number];
export const isTransactionMode = (name: string): name is TransactionMode => TRANSACTION_MODES.some((mode) => mode === name);
