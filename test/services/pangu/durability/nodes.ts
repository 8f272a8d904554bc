import { execFileSync } from 'node:child_process';
import { renameSync, rmSync } from 'node:fs';
import type { PanguCluster } from '../../../helpers/pangu-cluster.ts';
import { until } from './until.ts';

/** Crashes and starts the chunk servers of a cluster, and replaces their disks. The servers must run in this process. */
export class Nodes {
  readonly up: Set<string>;
  readonly #cluster: PanguCluster;

  constructor(cluster: PanguCluster) {
    this.#cluster = cluster;
    this.up = new Set(cluster.nodes);
  }

  /** The server stops in order, but keeps its disk as it was just before, with a journal to replay. */
  async crash(node: string): Promise<void> {
    if (!this.up.delete(node)) return;
    this.#copy(this.#disk(node), this.#disk(node, 'crashed'));
    await this.#cluster.killChunkServer(node);
    rmSync(this.#disk(node), { recursive: true });
    renameSync(this.#disk(node, 'crashed'), this.#disk(node));
    await this.#noticed(node);
  }

  async start(node: string): Promise<void> {
    if (this.up.has(node)) return;
    await this.#cluster.startChunkServer(node);
    this.up.add(node);
    await this.#noticed(node);
  }

  snapshot(node: string): void {
    this.#copy(this.#disk(node), this.#disk(node, 'snapshot'));
  }

  /** The server must be down, as for `wipe`. */
  rollBack(node: string): void {
    this.#copy(this.#disk(node, 'snapshot'), this.#disk(node));
  }

  wipe(node: string): void {
    rmSync(this.#disk(node), { recursive: true, force: true });
  }

  #disk(node: string, copy?: string): string {
    return this.#cluster.chunkDirectory(node) + (copy ? `.${copy}` : '');
  }

  /** It blocks the event loop, so the server does nothing meanwhile. `cp` keeps the hard links of clones. */
  #copy(from: string, to: string): void {
    rmSync(to, { recursive: true, force: true });
    execFileSync('sh', ['-c', 'mkdir -p "$1"; cp -a "$1" "$2" || { rm -rf "$2"; cp -a "$1" "$2"; }', 'sh', from, to], { stdio: 'ignore' });
  }

  #noticed(node: string): Promise<void> {
    return until(`the master has not noticed ${node}`, async () => {
      const servers = await this.#cluster.pangu.space();
      return servers.some((server) => server.node === node && server.up) === this.up.has(node);
    });
  }
}
