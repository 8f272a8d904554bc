import { childrenOf } from '../dayu/client.ts';
import type { KuafuClient, ServiceClient } from '../kuafu/contract.ts';
import { type NuwaClient, parseServiceInfo, SERVICES_PATH } from '../nuwa/contract.ts';
import type { Database } from './contract.ts';
import { primaryOf } from './core/goals.ts';
import { type DatabaseInstance, KEEPER_SERVICE, keeperName, keeperService } from './keeper-contract.ts';

/** Short, because a keeper answers from memory. */
const STATUS_MS_MAX = 3_000;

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
    const directory = `${SERVICES_PATH}/${KEEPER_SERVICE}`;
    const own = (await childrenOf(this.#nuwa, directory)).filter(({ path }) => path.startsWith(`${directory}/${keeperName(id, '')}`));
    const infos = own.map(({ value }) => parseServiceInfo(value));
    return new Map(infos.map(({ node, address }) => [node!, this.#kuafu.service(keeperService, address)]));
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
  const ask = (keeper: KeeperClient): Promise<DatabaseInstance | undefined> =>
    keeper.status({ database }, { timeoutMs: STATUS_MS_MAX }).catch((error) => {
      if (error?.code === 'PermissionDenied') throw error;
      return undefined;
    });
  return (await Promise.all([...keepers.values()].map(ask))).filter((each) => each !== undefined);
}
