import { tryOr } from '../../../base/errors.ts';
import type { Logger } from '../../../base/log.ts';
import { keepFollowing } from '../../../nuwa/client.ts';
import type { NuwaClient } from '../../../nuwa/contract.ts';
import { LOAD_PATH, type RouterLoad, routerLoadSchema } from '../../scaling-contract.ts';

type Load = RouterLoad[string][string];

/** Follows the routers' load reports in Nuwa, and sums them per service for the autoscaler. `underWay` counts requests in flight. */
export class RouterLoads {
  readonly #byRouter = new Map<string, RouterLoad>();
  readonly #closing = new AbortController();
  readonly #following: Promise<void>;

  /** `onChange` is called when a router's report changes. */
  constructor(nuwa: Pick<NuwaClient, 'follow'>, { onChange, log }: { onChange(): void; log: Logger }) {
    this.#following = keepFollowing(nuwa, LOAD_PATH, {
      recursive: true,
      signal: this.#closing.signal,
      onUpdate: (update) => {
        if (update.kind === 'snapshot') this.#byRouter.clear();
        for (const { path, value } of update.kind === 'snapshot' ? update.nodes : [update.event]) this.#note(path, value);
        onChange();
      },
      onError: (error) => log.error({ error }, 'load.following_ended'),
    }).then(({ ended }) => ended);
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

  #note(path: string, value: Uint8Array | undefined): void {
    const load = value && parsed(value);
    if (load) this.#byRouter.set(path, load);
    else this.#byRouter.delete(path);
  }
}

function parsed(value: Uint8Array): RouterLoad | undefined {
  return tryOr(() => routerLoadSchema.parse(JSON.parse(Buffer.from(value).toString())), undefined); // Ignore a Nuwa node that no router wrote.
}
