import { askStatus, listKeepers } from '../keepers/client.ts';
import type { KuafuClient, ServiceClient } from '../kuafu/contract.ts';
import type { NuwaClient } from '../nuwa/contract.ts';
import type { Database } from './contract.ts';
import { primaryOf } from './core/goals.ts';
import { type DatabaseInstance, KEEPER_SERVICE, keeperService } from './keeper-contract.ts';

export type KeeperClient = ServiceClient<typeof keeperService>;

/** Finds and calls keepers, the processes that run the Postgres instances of databases. */
export class Keepers {
  readonly #nuwa: NuwaClient;
  readonly #kuafu: KuafuClient;

  constructor({ nuwa, kuafu }: { nuwa: NuwaClient; kuafu: KuafuClient }) {
    this.#nuwa = nuwa;
    this.#kuafu = kuafu;
  }

  /** Clients for the database's registered keepers, by node. */
  async of({ id }: Pick<Database, 'id'>): Promise<Map<string, KeeperClient>> {
    const registered = (await listKeepers(this.#nuwa, KEEPER_SERVICE))(id);
    return new Map(registered.map(({ node, address }) => [node, this.#kuafu.service(keeperService, address)]));
  }

  /** The statuses of the keepers that answer. Errors: PermissionDenied. */
  async instances(database: Pick<Database, 'id' | 'name'>): Promise<DatabaseInstance[]> {
    return await askAll(await this.of(database), database.name);
  }

  /** Undefined unless exactly one instance claims to be the primary. Errors: PermissionDenied. */
  async primary(database: Pick<Database, 'id' | 'name'>): Promise<{ instance: DatabaseInstance; keeper: KeeperClient } | undefined> {
    const keepers = await this.of(database);
    const instance = primaryOf(await askAll(keepers, database.name));
    const keeper = instance && keepers.get(instance.node);
    return keeper && { instance, keeper };
  }
}

async function askAll(keepers: ReadonlyMap<string, KeeperClient>, database: string): Promise<DatabaseInstance[]> {
  const ask = (keeper: KeeperClient) => askStatus((options) => keeper.status({ database }, options));
  return (await Promise.all([...keepers.values()].map(ask))).filter((each) => each !== undefined);
}
