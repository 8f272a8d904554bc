/**
 * In a cluster of hosts, Nuwa's servers change while their clients run, so they announce the members with each keep-alive. The list is shared by the
 * whole process, because later clients and child processes start from the same configuration, all of whose servers may be gone.
 */
const announced = new Map<string, string[]>();

/** The servers of the group that had the `configured` ones. */
export const currentServers = (configured: readonly string[]): string[] => announced.get(configured.join()) ?? [...configured];

export function noteServers(configured: readonly string[], servers: string[] | undefined): void {
  if (servers?.length) announced.set(configured.join(), servers);
}
