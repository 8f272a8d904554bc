import { isPortFree } from '../../services/base/listen-at.ts';
import { EcsError, type Guest, type GuestRef } from '../../services/ecs/contract.ts';
import { ROUTER_PORTS, routesOf } from '../../services/ecs/core/service.ts';
import { candidatePorts, listServicePorts } from '../keepers/router-ports.ts';
import type { EcsServices } from './services.ts';

/** Allocates the routers' TCP ports to guests. Only this host is checked: routers on other hosts report later if they can't open a port. */
export class RouterPorts {
  readonly #used: Map<number, string>;

  private constructor(used: Map<number, string>) {
    this.#used = used;
  }

  static async read(services: EcsServices, guests: readonly Guest[]): Promise<RouterPorts> {
    const guestPorts = guests.flatMap((guest) => Object.values(routesOf(guest)).map((port) => [port, guest.name] as const));
    return new RouterPorts(new Map([...(await listServicePorts(services)), ...guestPorts]));
  }

  /** Returns `wanted`, or else a free port. Errors: NoRoom. */
  async allocate({ name, id }: GuestRef, wanted?: number): Promise<number> {
    if (wanted !== undefined && this.#used.has(wanted))
      throw new EcsError('NoRoom', `port ${wanted} of the router leads to ${this.#used.get(wanted)}; choose another one`);
    if (wanted !== undefined) return wanted;
    for (const port of candidatePorts(id, ROUTER_PORTS)) {
      if (this.#used.has(port) || !(await isPortFree(port))) continue;
      this.#used.set(port, name);
      return port;
    }
    throw new EcsError('NoRoom', 'no port of the router is free');
  }
}
