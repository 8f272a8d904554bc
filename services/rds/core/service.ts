/** A database as a service of Dayu, and at the routers. */
import { applicationOf, type Database } from '../contract.ts';

export const KEEPER_ROLE = 'postgres';
/** The routers lead each port of a database to the keepers that have registered under one of these roles. */
export const ROUTES = { port: 'primary', readPort: 'reader' } as const;

/**
 * With several instances, whatever hangs for this long is killed: Postgres, Patroni, the disk or the keeper. It is less than the 20 s of Patroni's lock, so the
 * primary has ended before another one begins.
 */
export const SILENT_MS_MAX = 15_000;
/** The only instance is killed when it has stayed silent for this much longer without being busy. Nobody waits to take over, and a restart has a price. */
export const STALLED_MS_MAX = 45_000;
/** The keeper of the only instance is killed after this time. An overloaded node still runs it more often, and one that hangs loses the routes of its database. */
export const LONE_KEEPER_SILENT_MS_MAX = 120_000;
/** The time for the last checkpoint. Afterwards Postgres is killed, and recovers at its next start. */
export const STOP_MS_MAX = 60_000;

export function descriptorOf({ name, id, cpu, memoryMiB }: Database) {
  return {
    name: applicationOf(name),
    version: `${id}-${cpu}cpu-${memoryMiB}MiB`,
    roles: {
      [KEEPER_ROLE]: {
        builtIn: true,
        command: ['rds', 'keep', name, id],
        // Calls to a disk that hangs must not take all threads.
        environment: { UV_THREADPOOL_SIZE: '16' },
        ports: { keeper: 0, postgres: 0, patroni: 0, pool: 0 },
        resources: { cpu, memoryMiB },
        volumes: { data: { copies: false } },
        health: { http: { port: 'keeper' }, killAfterMs: SILENT_MS_MAX - 2_000 },
        drainMs: 0,
        stopGraceMs: STOP_MS_MAX + 15_000,
      },
    },
  };
}

const PORTS = { first: 15_000, count: 5_000 };

/** Even ports, each with the next one for reads. They begin at a place that the id decides, so that clusters on one machine seldom want the same. */
export function* candidatePorts(id: string): Generator<number> {
  const start = 2 * Number.parseInt(id.slice(0, 6), 16);
  for (let i = 0; i < PORTS.count; i += 2) yield PORTS.first + ((start + i) % PORTS.count);
}
