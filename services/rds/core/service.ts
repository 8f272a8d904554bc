/** Describes a database's keepers (the controllers of its instances) as a Dayu service, with their timeouts and their routes at the routers. */
import { applicationOf, type Database, PRIMARY_ROLE } from '../contract.ts';

export const KEEPER_ROLE = 'postgres';
/** The routers forward each port of a database to the keepers that have registered under the matching role name. */
export const ROUTES = { port: PRIMARY_ROLE, readPort: 'reader' } as const;

/**
 * The keeper's watchdog treats Postgres, Patroni or the disk as hung after this long without a response, and Dayu does the same for the keeper. If
 * there are standbys, the instance is then killed. Less than the 20 s of Patroni's leader lock, so the old primary dies before a new one starts.
 */
export const HANG_MS_MAX = 15_000;
/** Without standbys a restart is costly, so the watchdog then waits this much longer, during which Postgres must use neither CPU nor disk. */
export const IDLE_HANG_MS_MAX = 45_000;
/** Without standbys, Dayu kills a keeper that passes no health check for this long. Even on an overloaded node, a live keeper answers sooner. */
export const LONE_KEEPER_HANG_MS_MAX = 120_000;
/** Time for the shutdown checkpoint. After that Postgres is killed, and does crash recovery at its next start. */
export const STOP_MS_MAX = 60_000;

export function descriptorOf({ name, id, cpu, memoryMiB }: Database) {
  return {
    name: applicationOf(name),
    version: `${id}-${cpu}cpu-${memoryMiB}MiB`,
    roles: {
      [KEEPER_ROLE]: {
        builtIn: true,
        command: ['rds', 'keep', name, id],
        // I/O on a hung disk must not use up all threads.
        environment: { UV_THREADPOOL_SIZE: '16' },
        ports: { keeper: 0, postgres: 0, patroni: 0, pool: 0 }, // `pool` is PgBouncer's
        resources: { cpu, memoryMiB },
        volumes: { data: { copies: false } }, // Dayu does not copy the volume to Pangu
        health: { http: { port: 'keeper' }, killAfterMs: HANG_MS_MAX - 2_000 },
        drainMs: 0,
        stopGraceMs: STOP_MS_MAX + 15_000,
      },
    },
  };
}

/** Router ports for databases: even ones, because the next port is for reads. */
export const ROUTER_PORTS = { first: 15_000, step: 2 };
