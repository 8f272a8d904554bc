/**
 * Chooses which replicas of a chunk to remove if there are too many, because a dead server came back or its file wants fewer. The wanted number
 * stays, on servers that are up and not draining, in as many racks as possible. On a tie, the replica on the emptier disk stays.
 */
export interface SurplusNode {
  id: string;
  rack: string;
  freeBytes: number;
  draining?: boolean;
}

/** `holders`: the running servers with replicas. @returns nodes whose replicas are removed; none if too few would remain */
export function chooseSurplus(holders: readonly SurplusNode[], wanted: number): string[] {
  const kept = holders.filter(({ draining }) => !draining);
  if (wanted < 1 || kept.length < wanted || holders.length <= wanted) return [];
  while (kept.length > wanted) {
    const sharing = (node: SurplusNode): number => kept.filter(({ rack }) => rack === node.rack).length;
    const removed = kept.reduce((worst, node) => {
      const more = sharing(node) - sharing(worst);
      return more > 0 || (more === 0 && node.freeBytes < worst.freeBytes) ? node : worst;
    });
    kept.splice(kept.indexOf(removed), 1);
  }
  return holders.filter((node) => !kept.includes(node)).map(({ id }) => id);
}
