import { ADMIN, type Database } from '../contract.ts';
import { CERTIFICATE_FILE, KEEP_ALIVE_SECONDS, settingsOf } from '../core/postgres-settings.ts';
import { passwordOf } from '../passwords.ts';
import { type Child, startChild } from './child.ts';
import type { KeeperContext } from './engine.ts';
import { writePrivateFile } from './home.ts';

const CLIENTS_MAX = 5_000;
/** Connections reserved for the keeper, Patroni and backups. */
const RESERVED_CONNECTIONS = 10;

/** Starts PgBouncer for this instance. A client holds a server connection only during a transaction. */
export async function startPooler(context: KeeperContext, database: Database): Promise<Child> {
  const { home, host, ports, key, programs, tls } = context;
  const certificate = home.at(CERTIFICATE_FILE);
  const connections = Math.max(2, Number(settingsOf(database).max_connections) - RESERVED_CONNECTIONS);
  const settings = {
    listen_addr: host.listen,
    listen_port: ports.pool,
    unix_socket_dir: '',
    pool_mode: 'transaction',
    max_prepared_statements: 200,
    max_client_conn: CLIENTS_MAX,
    max_db_connections: connections,
    default_pool_size: Math.ceil(connections / 2),
    // `auth_file` has only the administrator. PgBouncer looks up the other users in Postgres, so it sees every change.
    auth_type: 'scram-sha-256',
    auth_file: home.at('pool-users'),
    auth_user: ADMIN,
    auth_dbname: 'postgres',
    ignore_startup_parameters: 'extra_float_digits',
    server_login_retry: 1,
    tcp_keepidle: KEEP_ALIVE_SECONDS.idle,
    tcp_keepintvl: KEEP_ALIVE_SECONDS.interval,
    log_connections: 0,
    log_disconnections: 0,
    log_stats: 0,
    ...(tls && { client_tls_sslmode: 'require', client_tls_cert_file: certificate, client_tls_key_file: certificate }),
  };
  const lines = Object.entries(settings).map(([name, value]) => `${name} = ${value}`);
  await writePrivateFile(home, 'pool-users', `"${ADMIN}" "${passwordOf(key, database, ADMIN)}"\n`);
  await writePrivateFile(
    home,
    'pool.ini',
    ['[databases]', `* = host=${home.sockets} port=${ports.postgres}`, '[pgbouncer]', ...lines, ''].join('\n'),
  );
  return startChild(context, [await programs.pgbouncer(), home.at('pool.ini')]);
}
