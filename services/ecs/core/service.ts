/** A machine as a service of Dayu, and at the routers. */
import { applicationOf, type Machine, SSH_PORT } from '../contract.ts';

export const KEEPER_ROLE = 'machine';
/** What the keeper and QEMU need beside the memory of the guest. */
export const OVERHEAD_MIB = 256;
/** A guest that has not shut down after this time loses its power. systemd gives each service 90 s. */
export const SHUTDOWN_MS_MAX = 120_000;
/** A keeper that hangs is a disk that hangs. Killing it ends the guest, so the limit is long. */
const SILENT_MS_MAX = 60_000;

export function descriptorOf({ name, id, cpu, memoryMiB }: Machine) {
  return {
    name: applicationOf(name),
    version: `${id}-${cpu}cpu-${memoryMiB}MiB`,
    roles: {
      [KEEPER_ROLE]: {
        builtIn: true,
        command: ['ecs', 'keep', name, id],
        ports: { keeper: 0 },
        resources: { cpu, memoryMiB: memoryMiB + OVERHEAD_MIB },
        health: { http: { port: 'keeper' }, killAfterMs: SILENT_MS_MAX },
        drainMs: 0,
        stopGraceMs: SHUTDOWN_MS_MAX + 15_000,
      },
    },
  };
}

/** The routers lead a port of theirs to the keeper that has registered under this role. */
export const routeOf = (port: number): string => `tcp${port}`;

export const routesOf = ({ ports }: Pick<Machine, 'ports'>): Record<string, number> =>
  Object.fromEntries(ports.flatMap(({ port, routerPort }) => (routerPort === undefined ? [] : [[routeOf(port), routerPort]])));

export const sshPortOf = (machine: Pick<Machine, 'ports'>): number | undefined => routesOf(machine)[routeOf(SSH_PORT)];

/** Below those of databases. */
const PORTS = { first: 10_000, count: 5_000 };

/** They begin at a place that the id decides, so that clusters on one computer seldom want the same. */
export function* candidatePorts(id: string): Generator<number> {
  const start = Number.parseInt(id.slice(0, 6), 16);
  for (let i = 0; i < PORTS.count; i++) yield PORTS.first + ((start + i) % PORTS.count);
}
