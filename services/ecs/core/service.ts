/** Describes a guest's keeper as a Dayu service, and the routes by which the routers forward TCP ports to the guest. */
import { applicationOf, type Guest, SSH_PORT } from '../contract.ts';

export const KEEPER_ROLE = 'machine';
/** Memory that the keeper and QEMU need on top of the guest's. */
export const OVERHEAD_MIB = 256;
/** A guest that has not shut down after this time is powered off. systemd gives each service 90 s. */
export const SHUTDOWN_MS_MAX = 120_000;
/** A keeper that fails its health check this long is killed. A hung one stalls the guest's disk, but killing it kills the guest too. */
const UNHEALTHY_MS_MAX = 60_000;

/** The keeper's `dayu.json`. `builtIn`: `command` has arguments for the node's own `feitian`, instead of naming a program in a package. */
export function descriptorOf({ name, id, cpu, memoryMiB }: Guest) {
  return {
    name: applicationOf(name),
    version: `${id}-${cpu}cpu-${memoryMiB}MiB`,
    roles: {
      [KEEPER_ROLE]: {
        builtIn: true,
        command: ['ecs', 'keep', name, id],
        ports: { keeper: 0 },
        resources: { cpu, memoryMiB: memoryMiB + OVERHEAD_MIB },
        health: { http: { port: 'keeper' }, killAfterMs: UNHEALTHY_MS_MAX },
        drainMs: 0,
        stopGraceMs: SHUTDOWN_MS_MAX + 15_000,
      },
    },
  };
}

/** The routers forward one of their ports to the keeper that has registered under this role name. */
export const routeOf = (port: number): string => `tcp${port}`;

export const routesOf = ({ ports }: Pick<Guest, 'ports'>): Record<string, number> =>
  Object.fromEntries(ports.flatMap(({ port, routerPort }) => (routerPort === undefined ? [] : [[routeOf(port), routerPort]])));

export const sshPortOf = (guest: Pick<Guest, 'ports'>): number | undefined => routesOf(guest)[routeOf(SSH_PORT)];

/** Router ports for guests. The range lies below that of the databases. */
export const ROUTER_PORTS = { first: 10_000, step: 1 };
