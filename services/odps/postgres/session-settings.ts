import { DEFAULT_GROUP } from '../../fuxi/groups-contract.ts';
import { PostgresError } from './postgres-error.ts';

/** Clients choose their statements about the catalogue by this version. Those for later ones ask for more than the engine can answer. */
const VERSION = '14.0';
export const SERVER_VERSION = `PostgreSQL ${VERSION} (Feitian)`;

interface Setting {
  /** As clients are told it. */
  readonly name: string;
  readonly value: string;
  /** Clients are told each change. */
  readonly reported?: true;
  /** Other values are refused. @default all are allowed */
  readonly allows?: RegExp;
}

export const QUOTA_GROUP = 'quota_group';
const SEARCH_PATH = 'search_path';

const NEVER = /(?!)/;
const SETTINGS: readonly Setting[] = [
  { name: 'server_version', value: `${VERSION} (Feitian)`, reported: true, allows: NEVER },
  { name: 'server_version_num', value: '140000', allows: NEVER },
  { name: 'server_encoding', value: 'UTF8', reported: true, allows: NEVER },
  { name: 'integer_datetimes', value: 'on', reported: true, allows: NEVER },
  { name: 'is_superuser', value: 'off', reported: true, allows: NEVER },
  { name: 'in_hot_standby', value: 'off', reported: true, allows: NEVER },
  { name: 'session_authorization', value: '', reported: true, allows: NEVER },
  { name: 'max_identifier_length', value: '63', allows: NEVER },
  { name: 'max_index_keys', value: '32', allows: NEVER },
  { name: 'block_size', value: '8192', allows: NEVER },
  { name: 'lc_collate', value: 'C', allows: NEVER },
  { name: 'lc_ctype', value: 'C', allows: NEVER },
  { name: 'client_encoding', value: 'UTF8', reported: true, allows: /^(utf-?8|unicode)$/i },
  { name: 'DateStyle', value: 'ISO, MDY', reported: true, allows: /^iso\b/i },
  { name: 'IntervalStyle', value: 'postgres', reported: true, allows: /^postgres$/i },
  { name: 'standard_conforming_strings', value: 'on', reported: true, allows: /^(on|true|1)$/i },
  { name: 'bytea_output', value: 'hex', allows: /^hex$/i },
  // The engine knows no other.
  { name: 'TimeZone', value: 'UTC', reported: true, allows: /^(etc\/)?(utc|gmt|zulu)$/i },
  { name: 'application_name', value: '', reported: true },
  // A name without a schema always means the default one.
  { name: SEARCH_PATH, value: '"$user", public', allows: /^(("?\$user"?|pg_catalog), *)*("?public"?(,.*)?|"?\$user"?|pg_catalog)?$/ },
  { name: 'statement_timeout', value: '0', allows: /^\d+\s*(ms|s|min|h)?$/ },
  { name: 'default_transaction_read_only', value: 'off', reported: true },
  { name: 'transaction_read_only', value: 'off' },
  { name: 'default_transaction_isolation', value: 'serializable' },
  { name: 'transaction_isolation', value: 'serializable' },
  { name: 'default_transaction_deferrable', value: 'off' },
  { name: 'transaction_deferrable', value: 'off' },
  { name: 'extra_float_digits', value: '1' },
  { name: 'client_min_messages', value: 'notice' },
  { name: 'lock_timeout', value: '0' },
  { name: 'idle_in_transaction_session_timeout', value: '0' },
  { name: 'idle_session_timeout', value: '0' },
  { name: 'row_security', value: 'on' },
  { name: 'jit', value: 'off' },
  { name: 'synchronous_commit', value: 'on' },
  { name: QUOTA_GROUP, value: DEFAULT_GROUP },
];
const byName = new Map(SETTINGS.map((setting) => [setting.name.toLowerCase(), setting]));

const UNIT_MS: Readonly<Record<string, number>> = { ms: 1, s: 1_000, min: 60_000, h: 3_600_000 };

/** The settings of one connection. `set`, `show` and the start-up message use them. */
export class SessionSettings {
  readonly #values = new Map<string, string>();
  readonly #atStart = new Map<string, string>();
  readonly #onReport: (name: string, value: string) => void;

  /** `onReport` gets each change that the client must know. */
  constructor(user: string, onReport: (name: string, value: string) => void) {
    this.#onReport = onReport;
    this.#atStart.set('session_authorization', user);
  }

  /** What a client asks for with its first message. Values that are not supported stay as they are, and the client is told so with `report`. */
  start(given: ReadonlyMap<string, string>): void {
    for (const [name, value] of [...optionsIn(given.get('options') ?? ''), ...given]) {
      const key = name.toLowerCase();
      const setting = byName.get(key);
      // Nobody is told this one, and queries would read other tables than the client means.
      if (key === SEARCH_PATH) this.#check(setting, value);
      if (setting && (setting.allows?.test(value) ?? true)) this.#atStart.set(key, value);
    }
  }

  report(): void {
    for (const { name, reported } of SETTINGS) if (reported) this.#onReport(name, this.get(name));
  }

  get(name: string): string {
    return this.#values.get(name.toLowerCase()) ?? this.initial(name);
  }

  /** What it was at the start. */
  initial(name: string): string {
    const key = name.toLowerCase();
    const value = this.#atStart.get(key) ?? byName.get(key)?.value;
    if (value === undefined) throw unknownSetting(name);
    return value;
  }

  /** Without a value: back to the one at the start. Settings with a point in their name belong to the client. */
  set(name: string, value: string | undefined): void {
    const setting = byName.get(name);
    if (!setting && !name.includes('.')) throw unknownSetting(name);
    if (value !== undefined) this.#check(setting, value);
    if (value === undefined) this.#values.delete(name);
    else this.#values.set(name, value);
    if (setting?.reported) this.#onReport(setting.name, this.get(name));
  }

  #check(setting: Setting | undefined, value: string): void {
    if (!setting?.allows || setting.allows.test(value)) return;
    const hint = setting.name === SEARCH_PATH ? 'Name tables with their schema, as in sales.orders.' : undefined;
    const message = `parameter "${setting.name}" can't be set to "${value}"; it is "${this.get(setting.name)}"`;
    throw new PostgresError('featureNotSupported', message, { hint });
  }

  /** All settings that have been changed since the start. */
  changed(): string[] {
    return [...this.#values.keys()];
  }

  all(): [name: string, value: string][] {
    return SETTINGS.map(({ name }) => [name, this.get(name)]);
  }

  /** Whether the client wants to be told such things. */
  wants(severity: 'WARNING' | 'NOTICE'): boolean {
    const level = this.get('client_min_messages').toLowerCase();
    return level !== 'error' && (severity === 'WARNING' || level !== 'warning');
  }

  /** 0: none. */
  get statementMsMax(): number {
    const [, count, unit = 'ms'] = /^(\d+)\s*(\w+)?$/.exec(this.get('statement_timeout'))!;
    return Number(count) * UNIT_MS[unit]!;
  }
}

/** Reads `-c name=value --name=value`, as libpq sends PGOPTIONS. */
const optionsIn = (options: string): [name: string, value: string][] =>
  [...options.matchAll(/(?:-c\s*|--)([\w.-]+)=((?:\\.|\S)*)/g)].map(([, name, value]) => [
    name!.replaceAll('-', '_'),
    value!.replace(/\\(.)/g, '$1'),
  ]);

const unknownSetting = (name: string): PostgresError =>
  new PostgresError('undefinedObject', `unrecognized configuration parameter "${name}"`);
