import { durationMs, findSetting, isTransactionMode, MESSAGE_LEVELS, SETTINGS, TRANSACTION_MODES } from './known-settings.ts';
import { PostgresError } from './postgres-error.ts';

type Values = ReadonlyMap<string, string>;
type Timeout = 'statement_timeout' | 'idle_in_transaction_session_timeout' | 'idle_session_timeout';

/** The settings of one Postgres connection, by lowercase name. The maps are copy-on-write, so that a rollback can restore earlier ones. */
export class SessionSettings {
  /** The values that `reset` restores. */
  readonly #atStart = new Map<string, string>();
  #session: Values = new Map();
  /** Values from `set local`, which last until the transaction ends. */
  #local: Values = new Map();
  /** The values last reported to the client. */
  readonly #reported = new Map<string, string>();

  constructor(user: string) {
    this.#atStart.set('session_authorization', user);
  }

  /** Applies the parameters of the startup message, or refuses them. @returns warnings */
  start(given: Values): PostgresError[] {
    const warnings: PostgresError[] = [];
    for (const [name, value] of optionsIn(given.get('options') ?? '')) this.#setAtStart(name.toLowerCase(), value);
    for (const [name, value] of given) {
      if (['user', 'database', 'options'].includes(name) || name.startsWith('_pq_.')) continue;
      if (name === 'replication' && /^(false|off|no|0)$/i.test(value)) continue;
      try {
        this.#setAtStart(name.toLowerCase(), value);
      } catch (error) {
        // Only warn about a bad time zone: JDBC always sends its JVM's zone as `TimeZone`, and then uses the zone that the server reports.
        if (name !== 'TimeZone') throw error;
        warnings.push(error as PostgresError);
      }
    }
    return warnings;
  }

  get(name: string): string {
    const value = this.#local.get(name) ?? this.#session.get(name) ?? this.#initial(name);
    if (value === undefined) throw unknownSetting(name);
    return value;
  }

  /** An undefined value restores the initial one. */
  set(name: string, value: string | undefined, isLocal: boolean): void {
    const next = this.parse(name, value);
    const local = new Map(this.#local);
    if (isLocal) local.set(name, next);
    else {
      local.delete(name);
      this.#session = new Map(this.#session).set(name, next);
    }
    this.#local = local;
  }

  /** Validates and normalises a value without setting it. */
  parse(name: string, value: string | undefined): string {
    const setting = findSetting(name);
    if (!setting) throw unknownSetting(name);
    if (value === undefined) return this.#initial(name) ?? '';
    if (!setting.values) throw new PostgresError('cannotChangeSetting', `parameter "${setting.name}" cannot be changed`);
    const { parse, hint, isSubset } = setting.values;
    const parsed = parse(value);
    if (parsed !== undefined) return parsed;
    const message = `parameter "${setting.name}" can't be set to "${value}"; it is "${this.get(name)}"`;
    throw new PostgresError(isSubset ? 'featureNotSupported' : 'invalidParameterValue', message, { hint });
  }

  /** For `reset all`. The modes of the open transaction, such as its isolation level, are kept. */
  resetAll(): void {
    this.#session = new Map();
    this.#local = new Map([...this.#local].filter(([name]) => isTransactionMode(name)));
  }

  /** Copies the default transaction modes, so that later changes of the defaults don't affect this transaction. */
  startTransaction(): void {
    this.#local = new Map(TRANSACTION_MODES.map((name) => [name, this.get(name)]));
  }

  endTransaction(): void {
    this.#local = new Map();
  }

  /** @returns a function that undoes all later changes */
  savepoint(): () => void {
    const saved = [this.#session, this.#local] as const;
    return () => {
      [this.#session, this.#local] = saved;
    };
  }

  /** The settings to send as ParameterStatus: at first all that are marked `reported`, then those that changed. */
  takeReports(): [name: string, value: string][] {
    const reported = SETTINGS.filter(({ reported }) => reported).map(({ name }) => this.#entry(name));
    const changed = reported.filter(([name, value]) => this.#reported.get(name) !== value);
    for (const [name, value] of changed) this.#reported.set(name, value);
    return changed;
  }

  /** All settings, including the client's custom ones. */
  all(): [name: string, value: string][] {
    const custom = [...this.#atStart.keys(), ...this.#session.keys(), ...this.#local.keys()].filter((name) => name.includes('.'));
    return [...SETTINGS.map(({ name }) => name), ...new Set(custom)].map((name) => this.#entry(name));
  }

  /** Whether `client_min_messages` admits this severity. */
  wants(severity: 'WARNING' | 'NOTICE'): boolean {
    return MESSAGE_LEVELS.indexOf(this.get('client_min_messages')) <= MESSAGE_LEVELS.indexOf(severity.toLowerCase());
  }

  /** 0 means no timeout. */
  timeoutMs(name: Timeout): number {
    return durationMs(this.get(name));
  }

  #entry(name: string): [name: string, value: string] {
    return [name, this.get(name.toLowerCase())];
  }

  #initial(name: string): string | undefined {
    if (isTransactionMode(name)) return this.get(`default_${name}`);
    return this.#atStart.get(name) ?? (name.includes('.') ? undefined : findSetting(name)?.value);
  }

  #setAtStart(name: string, value: string): void {
    if (isTransactionMode(name))
      throw new PostgresError('cannotChangeSetting', `parameter "${name}" can only be set in a transaction`, {
        hint: `Set default_${name}.`,
      });
    this.#atStart.set(name, this.parse(name, value));
  }
}

/** Parses `-c name=value --name=value`, as libpq sends PGOPTIONS. A backslash escapes a space in a value. */
function optionsIn(options: string): [name: string, value: string][] {
  return [...options.matchAll(/(?:-c\s*|--)([\w.-]+)=((?:\\.|\S)*)|\S+/g)].map(([option, name, value]) => {
    if (name === undefined)
      throw new PostgresError('syntaxError', `invalid command-line argument for server process: ${option}`, {
        hint: 'Write each option as -c name=value, with a backslash before each space in the value.',
      });
    return [name.replaceAll('-', '_'), value!.replace(/\\(.)/g, '$1')];
  });
}

const unknownSetting = (name: string): PostgresError =>
  new PostgresError('undefinedObject', `unrecognized configuration parameter "${name}"`);
