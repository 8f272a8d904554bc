import { ignoreCodes } from '../base/errors.ts';
import { askStatus, listKeepers } from '../keepers/client.ts';
import { keeperName } from '../keepers/contract.ts';
import type { KuafuClient, ServiceClient } from '../kuafu/contract.ts';
import { type NuwaClient, parseServiceInfo, SERVICES_PATH } from '../nuwa/contract.ts';
import type { GuestRef } from './contract.ts';
import { KEEPER_SERVICE, type KeeperStatus, keeperService } from './keeper-contract.ts';

const DIRECTORY = `${SERVICES_PATH}/${KEEPER_SERVICE}`;

export type KeeperClient = ServiceClient<typeof keeperService>;
/** A guest, and the node of one of its keepers. */
type GuestOnNode = GuestRef & { node?: string | undefined };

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
    const keepersOf = await listKeepers(this.#nuwa, KEEPER_SERVICE);
    return ({ id }) => keepersOf(id).map(({ node }) => node);
  }

  /** A client for the guest's keeper on `node`; undefined if none is registered. */
  async of({ id, node }: GuestOnNode): Promise<KeeperClient | undefined> {
    const entry =
      node === undefined ? undefined : await this.#nuwa.get(`${DIRECTORY}/${keeperName(id, node)}`).catch(ignoreCodes('NoNode'));
    return entry && this.#kuafu.service(keeperService, parseServiceInfo(entry.value).address);
  }

  /** Undefined if the keeper does not answer. Errors: PermissionDenied. */
  async status(guest: GuestOnNode): Promise<KeeperStatus | undefined> {
    const keeper = await this.of(guest);
    return keeper && (await askStatus((options) => keeper.status({ machine: guest.name }, options)));
  }
}
