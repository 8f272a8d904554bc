/** Validates the Postgres parameters that users set for an RDS database. */

/** Parameters that Feitian manages. By setting these, a user could break the documented guarantees, or run programs on the nodes. */
const MANAGED_PARAMETERS =
  /^(port|listen_addresses|cluster_name|fsync|full_page_writes|wal_level|wal_log_hints|wal_keep_size|wal_sender_timeout|wal_receiver_status_interval|max_wal_senders|hot_standby|default_transaction_read_only|password_encryption|lc_messages|logging_collector|log_destination|log_parameter_max_length.*|synchronous_.*|(archive|recovery|primary|ssl|unix_socket|include).*|.*_(command|file|directory|path))$/;

/** Patroni ignores smaller values. */
const MINIMUMS = new Map([
  ['max_connections', 25],
  ['max_locks_per_transaction', 32],
  ['max_replication_slots', 4],
  ['max_worker_processes', 2],
]);

export function parameterProblem(name: string, value: string): string | undefined {
  if (!/^[a-z_][a-z0-9_]*(\.[a-z_][a-z0-9_]*)?$/.test(name)) return 'is not the name of a parameter, in lower case';
  if (name !== 'search_path' && MANAGED_PARAMETERS.test(name)) return 'is set by Feitian, and cannot be changed';
  if (/\p{Cc}/u.test(value)) return 'must not have line breaks or other control characters';
  const minimum = MINIMUMS.get(name);
  return minimum !== undefined && Number.parseInt(value, 10) < minimum ? `must be at least ${minimum}` : undefined;
}
