import postgres from 'postgres';
import { messageOf } from '../../services/base/errors.ts';
import { pause } from '../../services/base/pause.ts';
import { followRootCertificates } from '../../services/base/trust.ts';
import { SERVICES, serviceAddress } from './addresses.ts';
import { databaseNames, withDatabase } from './database-url.ts';
import { checkFrontend } from './health.ts';
import type { ServerOptions } from './server-process.ts';
import type { TiedProcess } from './tied-process.ts';
import { mustRestart, nextSuspicion, type Observation, type Suspicion } from './verdict.ts';

const CHECK_EVERY_MS = 2_000;
const QUERY_MS_MAX = 5_000;
/** The timeout after a failed check. A server that is only slow must pass, because a restart would add to the load. */
const RECHECK_MS_MAX = 20_000;
/** The value of `cluster_membership.role` for a frontend. */
const FRONTEND_ROLE = 1;

/** Kills the server if it is wedged, or on the losing side of a split ring. Returns when the server has ended. */
export async function watchServer(server: TiedProcess, options: ServerOptions): Promise<void> {
  const ended = new AbortController();
  void server.ended.then(() => ended.abort());
  const url = withDatabase(options.databaseUrl, databaseNames(options.databaseUrl).temporal);
  let sql: postgres.Sql | undefined;
  let suspicion: Suspicion | undefined;
  for (; !ended.signal.aborted; await pause(CHECK_EVERY_MS, ended.signal)) {
    sql ??= followRootCertificates(postgres(url, { max: 1, prepare: false }), url);
    const seen = await observe(sql, options, suspicion?.kind === 'wedged' ? RECHECK_MS_MAX : undefined);
    if (seen.kind === 'no-database') {
      // The connection may lead to a frozen Postgres.
      void sql.end({ timeout: 0 });
      sql = undefined;
    }
    suspicion = nextSuspicion(suspicion, seen, performance.now());
    if (suspicion && mustRestart(suspicion, performance.now())) {
      options.log.error({ seen }, `temporal.${suspicion.kind}`);
      await server.stop(0);
    }
  }
  await sql?.end({ timeout: 0 });
}

async function observe(sql: postgres.Sql, { listen, tls }: ServerOptions, timeoutMs?: number): Promise<Observation> {
  const frontends = await recentFrontends(sql);
  if (!frontends) return { kind: 'no-database' };
  try {
    const { ring } = await checkFrontend(listen, tls, timeoutMs);
    const isInRing = (frontend: string): boolean => ring.includes(serviceAddress(frontend, 'history'));
    if (!isInRing(listen)) return { kind: 'failing', problem: 'its own history service is not in its ring' };
    const views = await Promise.allSettled(
      frontends.filter((each) => !isInRing(each)).map((each) => checkFrontend(each, tls, CHECK_EVERY_MS)),
    );
    return { kind: 'serving', ring, otherRings: views.flatMap((view) => (view.status === 'fulfilled' ? [view.value.ring] : [])) };
  } catch (error) {
    return { kind: 'failing', problem: messageOf(error) };
  }
}

/** The servers that have written a heartbeat lately, which they do every 10 to 15 s. Undefined if Postgres does not answer. */
function recentFrontends(sql: postgres.Sql): Promise<string[] | undefined> {
  return new Promise((resolve) => {
    setTimeout(() => resolve(undefined), QUERY_MS_MAX).unref();
    sql`
      select distinct rpc_address, rpc_port from cluster_membership
      where role = ${FRONTEND_ROLE} and last_heartbeat > (now() at time zone 'utc') - interval '5 minutes'`.then(
      (rows) => resolve(rows.map((row) => `${row.rpc_address}:${row.rpc_port - SERVICES.length}`)),
      () => resolve(undefined),
    );
  });
}
