import type { Clock } from '../../base/clock.ts';
import type { Logger } from '../../base/log.ts';
import { createKuafuClient } from '../../kuafu/client.ts';
import type { KuafuClient, ServiceClient } from '../../kuafu/contract.ts';
import type { Identity } from '../../kuafu/guard-contract.ts';
import type { PeerMessage } from '../core/member/types.ts';
import type { GroupConfig, ServerId } from '../core/raft/types.ts';
import { nuwaPeerService } from '../peer-contract.ts';
import { Link } from './link.ts';

/** An RPC client for another Nuwa server. `between` has the fields that each call to that server must include. */
export interface Peer {
  service: ServiceClient<typeof nuwaPeerService>;
  between: { cluster: string; from: ServerId; to: ServerId };
}

interface LinksOptions {
  cluster: string;
  id: ServerId;
  ownAddress: string;
  clock: Clock;
  identity?: Identity;
  log: Logger;
  onLost: (peer: ServerId) => void;
}

/** Far more than a group has members. Limits the memory that a peer can use up by announcing made-up server ids. */
const LINKS_MAX = 32;

/**
 * A Nuwa server's connections (links) to its Raft peers. The address that a peer last announced takes precedence over the one in the Raft
 * configuration, because the peer may have moved, or this server may have no configuration yet.
 */
export class Links {
  readonly #options: LinksOptions;
  readonly kuafu: KuafuClient;
  readonly #links = new Map<ServerId, Link>();
  readonly #announced = new Map<ServerId, string>();
  #configured = new Map<ServerId, string>();
  #voters = new Set<ServerId>();
  #closed = false;

  constructor(options: LinksOptions) {
    this.#options = options;
    this.kuafu = createKuafuClient({ identity: options.identity, log: options.log });
  }

  addressOf(id: ServerId): string | undefined {
    return this.#announced.get(id) ?? this.#configured.get(id);
  }

  peer(to: ServerId): Peer | undefined {
    const address = this.addressOf(to);
    const { cluster, id: from } = this.#options;
    return address === undefined ? undefined : { service: this.kuafu.service(nuwaPeerService, address), between: { cluster, from, to } };
  }

  isUp(id: ServerId): boolean {
    return this.#links.get(id)?.up === true;
  }

  configure({ members }: GroupConfig): void {
    const oldAddresses = this.#configured;
    this.#voters = new Set(members.filter(({ role }) => role === 'voter').map(({ id }) => id));
    this.#configured = new Map(members.filter(({ id }) => id !== this.#options.id).map(({ id, address }) => [id, address]));
    for (const [id, address] of this.#configured) {
      if (oldAddresses.get(id) !== address) this.#announced.delete(id);
      this.#link(id);
    }
    for (const [id, link] of this.#links) {
      if (this.#configured.has(id) || this.#announced.has(id)) continue;
      link.close();
      this.#links.delete(id);
    }
    // A removed server keeps its link until the next change, so that it can still be told about its removal.
    for (const id of oldAddresses.keys()) if (!this.#configured.has(id)) this.#announced.delete(id);
  }

  noteAddress(from: ServerId, address: string): void {
    if (this.#announced.get(from) === address) return;
    if (this.#links.size >= LINKS_MAX && !this.#configured.has(from)) return;
    this.#announced.set(from, address);
    this.#link(from);
  }

  send(to: ServerId, message: PeerMessage): void {
    this.#link(to)?.send(message);
  }

  flush(): void {
    for (const link of this.#links.values()) link.flush();
  }

  async close(): Promise<void> {
    this.#closed = true;
    for (const link of this.#links.values()) link.close();
    await this.kuafu.close();
  }

  #link(id: ServerId): Link | undefined {
    const address = this.addressOf(id);
    const link = this.#links.get(id);
    if (address === undefined || this.#closed || link?.address === address) return link;
    link?.close();
    const { cluster, id: from, ownAddress, clock, log, onLost } = this.#options;
    const isVoter = (): boolean => this.#voters.has(id);
    try {
      const made = new Link({ cluster, from, ownAddress, to: id, isVoter, address, kuafu: this.kuafu, clock, log, onLost });
      this.#links.set(id, made);
      return made;
    } catch (error) {
      // The peer or the configuration gave an invalid address. Continue without a link to it.
      this.#links.delete(id);
      log.error({ err: error, to: id, address }, 'nuwa.peer.bad-address');
      return undefined;
    }
  }
}
