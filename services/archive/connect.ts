/** Postgres connections for backups. They also work through a connection pooler such as PgBouncer. */
import postgres from 'postgres';
import { followRootCertificates } from '../base/trust.ts';

type Sql = postgres.ISql;

/** Opens one connection with no maximum lifetime. By default the driver replaces it after 30 to 60 minutes, which would abort a base backup. */
export function connectForBackup(url: string): postgres.Sql {
  const client = postgres(url, {
    max: 1,
    max_lifetime: null,
    connect_timeout: 10,
    onnotice: () => {},
    fetch_types: false,
    // A pooler may send the next transaction to another connection of the server, which does not know the prepared statement.
    prepare: false,
  });
  return followRootCertificates(client, url);
}

/** Disables the timeouts of the server or the role, which would abort a long backup. */
const NO_TIMEOUTS = {
  statement_timeout: '0',
  lock_timeout: '0',
  transaction_timeout: '0',
  idle_in_transaction_session_timeout: '0',
  idle_session_timeout: '0',
};

/** Settings that make the text format of values independent of the server's configuration. */
const FORMATS = {
  timezone: 'UTC',
  datestyle: 'ISO, YMD',
  intervalstyle: 'postgres',
  extra_float_digits: '3',
  bytea_output: 'hex',
  synchronize_seqscans: 'off',
};

/** SQL that applies the settings, skipping any that this Postgres version lacks. `isLocal`: only until the end of the transaction. */
function statementFor(settings: Readonly<Record<string, string>>, isLocal: boolean): string {
  const values = Object.entries(settings).map(([name, value]) => `('${name}', '${value}')`);
  return `select set_config(name, wanted.value, ${isLocal}) from (values ${values.join(', ')}) as wanted (setting, value)
    join pg_settings on lower(name) = wanted.setting`;
}

/** Disables the timeouts of a direct (not pooled) connection. */
export async function disableTimeouts(sql: Sql): Promise<void> {
  await sql.unsafe(statementFor(NO_TIMEOUTS, false));
}

/**
 * Sets up a transaction that dumps or loads tables as text. The settings are not sent as startup parameters, because poolers reject unknown ones. The
 * settings end with the transaction, so the pooler's next client does not inherit them.
 */
export async function prepareTransaction(sql: Sql): Promise<void> {
  await sql.unsafe(statementFor({ ...NO_TIMEOUTS, ...FORMATS }, true));
}
