import { unless } from '../base/errors.ts';
import { childrenOf } from '../dayu/client.ts';
import type { KuafuClient, ServiceClient } from '../kuafu/contract.ts';
import { type NuwaClient, parseServiceInfo, SERVICES_PATH } from '../nuwa/contract.ts';
import type { GuestRef } from './contract.ts';
import { KEEPER_SERVICE, type KeeperStatus, keeperName, keeperService } from './keeper-contract.ts';

/** Short, because a keeper answers from memory. */
const STATUS_MS_MAX = 3_000;
const DIRECTORY = `${SERVICES_PATH}/${KEEPER_SERVICE}`;

export type KeeperClient = ServiceClient<typeof keeperService>;
/** A guest, and the node of one of its keepers. */
type OnNode = GuestRef & { node?: string | undefined };

/** Finds and calls keepers, the processes that run guests. */
export class Keepers {
  readonly #nuwa: NuwaClient;
  readonly #kuafu: KuafuClient;

  constructor({ nuwa, kuafu }: { nuwa: NuwaClient; kuafu: KuafuClient }) {
    this.#nuwa = nuwa;
    this.#kuafu = kuafu;
  }

  /** @returns a function that gives the nodes on which a guest has a registered keeper */
  async registered(): Promise<(guest: GuestRef) => string[]> {
    const paths = (await childrenOf(this.#nuwa, DIRECTORY)).map(({ path }) => path);
    return ({ id }) => {
      const prefix = `${DIRECTORY}/${keeperName(id, '')}`;
      return paths.filter((path) => path.startsWith(prefix)).map((path) => path.slice(prefix.length));
    };
  }

  /** A client for the guest's keeper on `node`; undefined if none is registered. */
  async of({ id, node }: OnNode): Promise<KeeperClient | undefined> {
    const entry = node === undefined ? undefined : await this.#nuwa.get(`${DIRECTORY}/${keeperName(id, node)}`).catch(unless('NoNode'));
    return entry && this.#kuafu.service(keeperService, parseServiceInfo(entry.value).address);
  }

  /** Undefined if the keeper does not answer. Errors: PermissionDenied. */
  async status(guest: OnNode): Promise<KeeperStatus | undefined> {
    const keeper = await this.of(guest);
    return await keeper?.status({ machine: guest.name }, { timeoutMs: STATUS_MS_MAX }).catch((error) => {
      if (error?.code === 'PermissionDenied') throw error;
      return undefined;
    });
  }
}
