/**
 * A container id contains its origin: `<node>.i<incarnation>.e<epoch>.<serial>`. The incarnation changes when the node's Tubo restarts, the epoch
 * when FuxiMaster does. FuxiMaster uses them to judge a container that it does not know: the container is lost if Tubo has restarted since; otherwise
 * it is adopted if an earlier epoch granted it, and lost (revoked) if this epoch did.
 */
export interface ContainerOrigin {
  node: string;
  incarnation: string;
  epoch: number;
}

export function containerId({ node, incarnation, epoch }: ContainerOrigin, serial: number): string {
  return `${node}.i${incarnation}.e${epoch}.${serial}`;
}

const ID = /^(.+)\.i([^.]+)\.e(\d+)\.\d+$/;

/** `undefined` if the id does not have this form. */
export function containerOrigin(id: string): ContainerOrigin | undefined {
  const [, node, incarnation, epoch] = ID.exec(id) ?? [];
  return node === undefined ? undefined : { node, incarnation: incarnation!, epoch: Number(epoch) };
}
