import { ignoreCodes } from '../../base/errors.ts';
import type { NuwaClient } from '../../nuwa/contract.ts';
import { CLOSED_PORTS_PATH, type ClosedPort, closedPortSchema, ROUTES_PATH, type RouterPorts, type Shares } from '../contract.ts';

/** Reads and writes the applications' routing settings in Nuwa, which the routers watch. */
export class Routes {
  readonly #nuwa: Pick<NuwaClient, 'get' | 'list' | 'create' | 'set' | 'delete'>;

  constructor(nuwa: Pick<NuwaClient, 'get' | 'list' | 'create' | 'set' | 'delete'>) {
    this.#nuwa = nuwa;
  }

  async shares(application: string): Promise<Shares | undefined> {
    return await this.#read(application, 'shares');
  }

  /** Sets the share of requests that each version gets. Undefined ends the traffic split. */
  async setShares(application: string, shares: Shares | undefined): Promise<void> {
    await this.#write(application, 'shares', shares);
  }

  /** Sets the roles that are scaled by their requests, so that the routers report their load. */
  async setScaled(application: string, roles: readonly string[]): Promise<void> {
    await this.#write(application, 'scaled', roles.length > 0 ? roles : undefined);
  }

  async domains(application: string): Promise<string[]> {
    return (await this.#read(application, 'domains')) ?? [];
  }

  async setDomains(application: string, domains: readonly string[]): Promise<void> {
    await this.#write(application, 'domains', domains.length > 0 ? domains : undefined);
  }

  /** TCP ports of the routers, by role. */
  async ports(application: string): Promise<RouterPorts> {
    return (await this.#read(application, 'ports')) ?? {};
  }

  async setPorts(application: string, ports: RouterPorts): Promise<void> {
    await this.#write(application, 'ports', Object.keys(ports).length > 0 ? ports : undefined);
  }

  /** The TCP ports that some router cannot open. */
  async closedPorts(application: string): Promise<ClosedPort[]> {
    const found = await this.#nuwa.list(CLOSED_PORTS_PATH).catch(ignoreCodes('NoNode'));
    const closed = (found?.children ?? []).map(({ value }) => closedPortSchema.parse(JSON.parse(Buffer.from(value).toString())));
    return closed.filter((each) => each.application === application);
  }

  async #read<T>(application: string, what: string): Promise<T | undefined> {
    const node = await this.#nuwa.get(`${ROUTES_PATH}/${application}/${what}`).catch(ignoreCodes('NoNode'));
    return node && (JSON.parse(Buffer.from(node.value).toString()) as T);
  }

  async #write(application: string, what: string, data: object | undefined): Promise<void> {
    const path = `${ROUTES_PATH}/${application}/${what}`;
    if (!data) return void (await this.#nuwa.delete(path).catch(ignoreCodes('NoNode')));
    const value = Buffer.from(JSON.stringify(data));
    const exists = await this.#nuwa.set(path, value).then(() => true, ignoreCodes('NoNode'));
    // If another master creates the node concurrently, its write counts as the later one.
    if (!exists) await this.#nuwa.create(path, value, { parents: true }).catch(ignoreCodes('NodeExists'));
  }
}
