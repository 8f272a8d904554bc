import type { Logger } from '../../services/base/log.ts';
import type { ClusterLayout } from '../directory/layout.ts';
import { ClusterError } from '../errors.ts';
import { awaitPortsFree } from '../setup/ports.ts';
import { GRACE_MS, killContainers } from '../supervisor/end-processes.ts';
import type { Supervisor } from '../supervisor/supervisor.ts';
import { removeNodeData } from './delete-data.ts';
import { hasFiles } from './directory-contents.ts';
import { type ClusterNodes, writeNodes } from './nodes-file.ts';
import type { StartedCluster } from './start.ts';

export interface NodeChangesOptions {
  layout: ClusterLayout;
  cluster: StartedCluster;
  supervisor: Supervisor;
  ports: Set<number>;
  /** Aborts when the cluster goes down. */
  stopping: AbortSignal;
  onChange: () => void;
  log: Logger;
}

/**
 * The launcher's handler for adding nodes to a running local cluster and removing them, one at a time. The new list of nodes is stored first, so that
 * the next launcher starts the same nodes. The caller takes care of the data on the nodes.
 */
export class NodeChanges {
  readonly #options: NodeChangesOptions;
  #queue: Promise<unknown> = Promise.resolve();

  constructor(options: NodeChangesOptions) {
    this.#options = options;
  }

  add(id: string, rack: string): Promise<void> {
    return this.#enqueue(() => this.#add(id, rack));
  }

  /** Resolves when no node is being added or removed. */
  settled(): Promise<void> {
    return this.#enqueue(async () => {});
  }

  remove(id: string, deleteData: boolean): Promise<void> {
    return this.#enqueue(() => this.#remove(id, deleteData));
  }

  async #add(id: string, rack: string): Promise<void> {
    const { layout, cluster, supervisor, stopping, log } = this.#options;
    const known = cluster.info.nodes.find((node) => node.id === id);
    if (known) {
      if (known.rack !== rack) throw new ClusterError('BadConfig', `${id} already exists in ${known.rack}, not in ${rack}`);
      await Promise.all(supervisor.ofNode(id).map((process) => process.until(() => process.state === 'ready', stopping)));
      return;
    }
    if (await hasFiles(layout.nodeDirectory(id)))
      throw new ClusterError('BadConfig', `${layout.nodeDirectory(id)} has data of an earlier ${id}; remove it, or choose another name`);
    this.#setNodes([...cluster.info.nodes, { id, rack }]);
    try {
      await cluster.startNode({ id, rack });
      log.info({ node: id, rack }, 'node.added');
    } catch (error) {
      // If the start failed because the cluster is stopping, keep the node.
      if (!stopping.aborted) await this.#remove(id, true);
      throw error;
    }
  }

  async #remove(id: string, deleteData: boolean): Promise<void> {
    const { layout, cluster, supervisor, ports, log } = this.#options;
    const others = cluster.info.nodes.filter((node) => node.id !== id);
    if (others.length === 0)
      throw new ClusterError('BadConfig', `${id} is the last node of this cluster; stop the cluster with "feitian down"`);
    if (others.length < cluster.info.nodes.length) {
      this.#setNodes(others);
      await supervisor.removeNode(id, GRACE_MS);
      await killContainers(layout, id);
      const busy = await awaitPortsFree(cluster.portsOf(id));
      if (busy.length > 0) throw new ClusterError('Leftovers', `still in use after ${id} was stopped: port ${busy.join(', ')}`);
      for (const port of cluster.portsOf(id)) ports.delete(port);
      this.#options.onChange();
      log.info({ node: id }, 'node.removed');
    }
    if (deleteData) await removeNodeData(layout, id);
  }

  #setNodes(nodes: ClusterNodes): void {
    const { layout, cluster, onChange } = this.#options;
    cluster.info.nodes = nodes;
    writeNodes(layout.nodesFile, nodes);
    onChange();
  }

  #enqueue<T>(work: () => Promise<T>): Promise<T> {
    const result = this.#queue.then(() => {
      this.#options.stopping.throwIfAborted();
      return work();
    });
    this.#queue = result.catch(() => {});
    return result;
  }
}
