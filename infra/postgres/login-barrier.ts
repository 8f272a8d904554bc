/**
 * Keeps clients from seeing a commit that a failover could still lose.
 *
 * Postgres hides a commit while it waits for the standbys, but a restart or a promotion shows all that is in the WAL. A retried request would then
 * find its work done and be acknowledged, or Pangu would delete chunks, with no write that waits for a standby. So each login commits an empty WAL
 * record: the session begins only when the standbys have everything before it.
 *
 * The trigger also refuses a standby, whose reads are stale and which a balancer may still take for the primary. Clients treat its errors like those
 * of a server that is starting. The database `postgres` has no trigger, because Patroni must always get in.
 */

/** A commit keeps waiting when its client gives up, so without a limit the retries would use up all connections. */
const WAITING_COMMITS_MAX = 200;

export const LOGIN_BARRIER = `
  create schema failover;
  create function failover.login_barrier() returns event_trigger language plpgsql security definer set search_path = pg_catalog as $$
  begin
    if pg_is_in_recovery() then
      raise cannot_connect_now using message = 'this instance of Postgres is not the primary';
    end if;
    if (select count(*) from pg_stat_get_activity(null) where wait_event = 'SyncRep') >= ${WAITING_COMMITS_MAX} then
      raise cannot_connect_now using message = 'the primary of Postgres is waiting for a standby';
    end if;
    perform pg_logical_emit_message(true, 'login', '');
  end $$;
  create event trigger login_barrier on login execute function failover.login_barrier()`;
