/** Registers a Postgres instance with the routers, as primary (`ROUTES.port`) or for reads. Its keeper does this, so it works while Tubo is down. */
import { ServiceEntry } from '../../dayu/client.ts';
import { serviceName } from '../../dayu/contract.ts';
import type { ServiceInfo } from '../../nuwa/contract.ts';
import { applicationOf } from '../contract.ts';
import { ROUTES } from '../core/service.ts';
import type { KeeperContext } from './engine.ts';

type Role = (typeof ROUTES)[keyof typeof ROUTES];

export class InstanceRoutes {
  readonly #routes: { role: Role; entry: ServiceEntry; info: ServiceInfo }[];
  #wanted: readonly Role[] = [];

  /** `port`: where clients connect on this node. */
  constructor({ nuwa, node, host, log }: KeeperContext, name: string, port: number, closing: AbortSignal) {
    const application = applicationOf(name);
    this.#routes = Object.values(ROUTES).map((role) => ({
      role,
      entry: new ServiceEntry({ nuwa, service: serviceName(application, role), name: node, onChange: () => {}, closing, log }),
      info: {
        address: `tcp://${host.reachable}:${port}`,
        node,
        pid: process.pid,
        // `primary` makes the routers close their connections to the previous primary.
        attributes: { application, role, ...(role === ROUTES.port ? { primary: true } : {}) },
      },
    }));
  }

  /** Whether Nuwa has the registrations that were set last. */
  get isRegistered(): boolean {
    return this.#routes.every(({ role, entry }) => !this.#wanted.includes(role) || entry.isRegistered);
  }

  /** Registers for exactly these roles, without waiting for Nuwa. */
  set(roles: readonly Role[]): void {
    this.#wanted = roles;
    for (const { role, entry, info } of this.#routes) void (roles.includes(role) ? entry.enter(info) : entry.leave());
  }
}
