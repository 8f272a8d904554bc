/** The services of a server. Their gRPC ports are consecutive, and their membership ports follow. */
export const SERVICES = ['frontend', 'history', 'matching', 'worker'] as const;
export const PORT_COUNT: number = 2 * SERVICES.length;

/** The highest port of a frontend. Temporal stores membership ports as `smallint`. */
export const PORT_MAX: number = 2 ** 15 - PORT_COUNT;

export function splitAddress(address: string): { host: string; port: number } {
  const [host, port] = address.split(':');
  return { host: host!, port: Number(port) };
}

/** The gRPC address of a service, given that of its server's frontend. */
export function serviceAddress(frontend: string, service: (typeof SERVICES)[number]): string {
  const { host, port } = splitAddress(frontend);
  return `${host}:${port + SERVICES.indexOf(service)}`;
}
