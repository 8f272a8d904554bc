/** Connections to Postgres for backups. They may also lead through a pooler such as PgBouncer, which shares the connections of a server between clients. */
import postgres from 'postgres';

type Sql = postgres.ISql;

/**
 * Opens a single connection that lives until it is closed. By default, the driver replaces a connection after 30 to 60 minutes. That would end a base
 * backup, which belongs to its connection.
 */
export function connectForBackup(url: string): postgres.Sql {
  return postgres(url, {
    max: 1,
    max_lifetime: null,
    connect_timeout: 10,
    onnotice: () => {},
    fetch_types: false,
    // A pooler may send the next transaction to another connection of the server, which does not know the prepared statement.
    prepare: false,
  });
}

/** Time limits of the server or the user, which would end a long backup. */
const NO_LIMITS = {
  statement_timeout: '0',
  lock_timeout: '0',
  transaction_timeout: '0',
  idle_in_transaction_session_timeout: '0',
  idle_session_timeout: '0',
};

/** Make the text of values independent of the server's settings. */
const FORMATS = {
  timezone: 'UTC',
  datestyle: 'ISO, YMD',
  intervalstyle: 'postgres',
  extra_float_digits: '3',
  bytea_output: 'hex',
  synchronize_seqscans: 'off',
};

/** Sets those of the settings that this version of Postgres has. `isLocal`: until the end of the transaction. */
function statementFor(settings: Readonly<Record<string, string>>, isLocal: boolean): string {
  const values = Object.entries(settings).map(([name, value]) => `('${name}', '${value}')`);
  return `select set_config(name, wanted.value, ${isLocal}) from (values ${values.join(', ')}) as wanted (setting, value)
    join pg_settings on lower(name) = wanted.setting`;
}

/** Lifts the time limits of a connection to the server itself. */
export async function liftLimits(sql: Sql): Promise<void> {
  await sql.unsafe(statementFor(NO_LIMITS, false));
}

/**
 * Prepares a transaction that writes or reads the text of tables. The settings are not sent when the connection starts, because poolers reject unknown
 * ones. They end with the transaction, so the pooler's next client does not get them.
 */
export async function prepareTransaction(sql: Sql): Promise<void> {
  await sql.unsafe(statementFor({ ...NO_LIMITS, ...FORMATS }, true));
}
