import type { KeeperServices } from './services.ts';

/** Size of the range of router ports that RDS and ECS each allocate from. */
const PORTS_PER_RANGE = 5_000;

/** Ports to try for a database or guest: every `step`th port of a range. The start depends on `id`, so clusters on one host rarely clash. */
export function* candidatePorts(id: string, { first, step }: { first: number; step: number }): Generator<number> {
  const start = step * Number.parseInt(id.slice(0, 6), 16);
  for (let i = 0; i < PORTS_PER_RANGE; i += step) yield first + ((start + i) % PORTS_PER_RANGE);
}

/** The router ports of all Dayu services, each with the name of its service. */
export async function listServicePorts({ dayuMaster }: KeeperServices): Promise<(readonly [number, string])[]> {
  const { applications } = await dayuMaster.applications({});
  return applications.flatMap(({ application, routerPorts = {} }) =>
    Object.values(routerPorts).map((port) => [port, application] as const),
  );
}
