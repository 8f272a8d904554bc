import type { FollowUpdate, NuwaClient, Presence } from '../../../services/nuwa/contract.ts';

type News = FollowUpdate;

/** A stub for Nuwa: what is registered, and who follows it. */
export class Registry implements Pick<NuwaClient, 'follow' | 'set' | 'create' | 'present'> {
  readonly #values = new Map<string, Uint8Array>([['/services', new Uint8Array()]]);
  readonly #queues = new Set<(news: News) => void>();
  #revision = 1;

  /** An instance as Dayu's agent registers it. */
  register(application: string, role: string, node: string, port: number, { pid = port, version = '1.0.0' } = {}): void {
    const directory = `/services/${application}-${role}`;
    void this.set(directory, '');
    const info = { address: `tcp://127.0.0.1:${port}`, node, pid, attributes: { application, role, version, port_http: port } };
    void this.set(`${directory}/${node}`, JSON.stringify(info));
  }

  /** As an agent does before it ends an instance. */
  leave(application: string, role: string, node: string): void {
    const path = `/services/${application}-${role}/${node}`;
    const info = JSON.parse(Buffer.from(this.#values.get(path)!).toString());
    void this.set(path, JSON.stringify({ ...info, attributes: { ...info.attributes, leaving: true } }));
    this.delete(path);
  }

  unregister(application: string, role: string, node: string): void {
    this.delete(`/services/${application}-${role}/${node}`);
  }

  delete(path: string): void {
    this.#values.delete(path);
    this.#tell({ kind: 'event', event: { kind: 'deleted', path, revision: ++this.#revision } });
  }

  async set(path: string, data: string | Uint8Array): Promise<{ version: number; revision: number }> {
    const value = Buffer.from(data);
    const kind = this.#values.has(path) ? 'changed' : 'created';
    this.#values.set(path, value);
    this.#tell({ kind: 'event', event: { kind, path, revision: ++this.#revision, value } });
    return { version: 0, revision: this.#revision };
  }

  async create(path: string, value: Uint8Array): Promise<{ path: string; revision: number }> {
    return { path, ...(await this.set(path, value)) };
  }

  async present(path: string, value: Uint8Array): Promise<Presence> {
    const { revision } = await this.create(path, value);
    return { path, token: revision, unregister: async () => this.delete(path) };
  }

  paths(below: string): string[] {
    return [...this.#values.keys()].filter((path) => path.startsWith(`${below}/`));
  }

  /** What the nodes below a path say. */
  read(below: string): unknown[] {
    return [...this.#values].flatMap(([path, value]) => (path.startsWith(`${below}/`) ? [JSON.parse(Buffer.from(value).toString())] : []));
  }

  /** What followers get after they have missed changes. */
  snapshot(): void {
    this.#tell(this.#all());
  }

  async *follow(path: string, { signal }: { signal?: AbortSignal } = {}): AsyncGenerator<News, undefined> {
    const below = (each: { path: string }): boolean => each.path === path || each.path.startsWith(`${path}/`);
    const news: News[] = [];
    let wake = (): void => {};
    const queue = (each: News): void => {
      if (each.kind === 'snapshot') news.push({ ...each, nodes: each.nodes.filter(below) });
      else if (below(each.event)) news.push(each);
      wake();
    };
    queue(this.#all());
    this.#queues.add(queue);
    signal?.addEventListener('abort', () => wake());
    while (!signal?.aborted) {
      const next = news.shift();
      if (next) yield next;
      else
        await new Promise<void>((resolve) => {
          wake = resolve;
        });
    }
    this.#queues.delete(queue);
  }

  #all(): News {
    const nodes = [...this.#values].map(([path, value]) => ({ path, value }));
    return { kind: 'snapshot', nodes, revision: this.#revision } as unknown as News;
  }

  #tell(news: News): void {
    for (const queue of this.#queues) queue(news);
  }
}
