import type { Logger } from '../../../base/log.ts';
import type { NuwaClient } from '../../../nuwa/contract.ts';
import { LOAD_PATH, type RouterLoad, routerLoadSchema } from '../../scaling-contract.ts';

type Load = RouterLoad[string][string];

/** Requests per service, summed over all routers, for scaling by load. */
export class RouterLoads {
  readonly #byRouter = new Map<string, RouterLoad>();
  readonly #closing = new AbortController();
  readonly #following: Promise<void>;

  /** `onNews`: called when a router's report changes. */
  constructor(nuwa: Pick<NuwaClient, 'follow'>, { onNews, log }: { onNews(): void; log: Logger }) {
    this.#following = this.#follow(nuwa, onNews).catch((error) => log.error({ error }, 'load.following_ended'));
  }

  /** Undefined if no router knows the service. */
  of(application: string, role: string): Load | undefined {
    const loads = [...this.#byRouter.values()].flatMap((load) => load[application]?.[role] ?? []);
    if (loads.length === 0) return undefined;
    const sum = (of: keyof Load): number => loads.reduce((all, load) => all + load[of], 0);
    return { underWay: sum('underWay'), perSecond: sum('perSecond') };
  }

  async stop(): Promise<void> {
    this.#closing.abort();
    await this.#following;
  }

  async #follow(nuwa: Pick<NuwaClient, 'follow'>, onNews: () => void): Promise<void> {
    for await (const news of nuwa.follow(LOAD_PATH, { recursive: true, signal: this.#closing.signal })) {
      if (news.kind === 'event') this.#note(news.event.path, news.event.value);
      else {
        this.#byRouter.clear();
        for (const { path, value } of news.nodes) this.#note(path, value);
      }
      onNews();
    }
  }

  #note(path: string, value: Uint8Array | undefined): void {
    const load = value && parsed(value);
    if (load) this.#byRouter.set(path, load);
    else this.#byRouter.delete(path);
  }
}

function parsed(value: Uint8Array): RouterLoad | undefined {
  try {
    return routerLoadSchema.parse(JSON.parse(Buffer.from(value).toString()));
  } catch {
    return undefined; // the parent itself, or a node that no router wrote
  }
}
