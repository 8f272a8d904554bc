/**
 * A container id contains its origin: `<node>.i<incarnation of its Tubo>.e<epoch of the FuxiMaster>.<serial>`. A restarted FuxiMaster uses it to
 * judge a container that it does not know. If the node's Tubo has restarted since, the container is lost. If an earlier FuxiMaster granted it, it is
 * adopted. If this FuxiMaster granted it, it has been revoked and is lost.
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
