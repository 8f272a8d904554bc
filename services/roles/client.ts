import { Closers } from '../base/closers.ts';
import type { Database } from '../base/database.ts';
import { newId } from '../base/ids.ts';
import type { Logger } from '../base/log.ts';
import type { Implementation, KuafuClient } from '../kuafu/contract.ts';
import { serve } from '../kuafu/server.ts';
import { joinCluster } from '../nuwa/client.ts';
import type { NuwaClient, Registration, ServiceInfo } from '../nuwa/contract.ts';
import type { PanguClient } from '../pangu/contract.ts';
import type { RoleConfig, RunningRole } from './config-contract.ts';

/** The clients and resources that a role can use. All are closed when the role stops. */
export interface RoleResources {
  /** Id of this process among the instances of its role. */
  instance: string;
  nuwa: NuwaClient;
  kuafu: KuafuClient;
  openDatabase(options?: { connectionsMax?: number }): Promise<Database>;
  openPangu(): Promise<PanguClient>;
  /** Registers a cleanup function. These functions run in reverse order when the role stops. */
  addCleanup(close: () => unknown): void;
}

export interface PreparedRole<ExtraFields extends object> {
  implementations: readonly Implementation[];
  /** Registration data in Nuwa, in addition to address, node and pid. `own`: the role registers itself. */
  registration?: Partial<ServiceInfo> | 'own';
  /** Starts background work, once the role serves calls and is registered. @returns extra fields for the `RunningRole` */
  begin?(running: { address: string; registration: Registration | undefined }): ExtraFields | Promise<ExtraFields>;
}

export interface RunRoleOptions {
  /** The service name under which the role is registered in Nuwa. */
  service: string;
  /** Instance id. @default a random id */
  instance?: string;
  log: Logger;
}

/**
 * Runs a role: joins the cluster, lets `prepare` open what the role needs, serves calls, and registers in Nuwa. Stopping, or a failure during the
 * start, undoes these steps in reverse order.
 */
export async function runRole<ExtraFields extends object = object>(
  config: RoleConfig,
  { service, instance = newId(service), log }: RunRoleOptions,
  prepare: (parts: RoleResources) => Promise<PreparedRole<ExtraFields>>,
): Promise<RunningRole & { address: string } & ExtraFields> {
  const { cluster, identity, guard = 'none', node } = config;
  const closers = new Closers();
  const addCleanup = closers.add.bind(closers);
  try {
    const { nuwa, kuafu, leave } = await joinCluster({ cluster, nuwa: config.nuwa, creator: `${service}/${instance}`, identity, log });
    addCleanup(leave);
    const prepared = await prepare({
      instance,
      nuwa,
      kuafu,
      addCleanup,
      // Imported lazily, because most roles don't use Postgres, and some don't use Pangu.
      async openDatabase(options) {
        if (!config.databaseUrl) throw new Error(`role ${service} needs databaseUrl`);
        const database = (await import('../base/database.ts')).openDatabase(config.databaseUrl, options);
        addCleanup(database.close);
        return database.db;
      },
      async openPangu() {
        const pangu = (await import('../pangu/client.ts')).createPangu({ cluster, kuafu, nuwa, node: node?.id, log });
        addCleanup(() => pangu.close());
        return pangu;
      },
    });
    const server = await serve({ address: config.listen, implementations: prepared.implementations, guard, cluster, log });
    addCleanup(() => server.close());
    const { address } = server;
    const location = node ? { node: node.id, rack: node.rack } : {};
    let registration: Registration | undefined;
    if (prepared.registration !== 'own') {
      registration = await nuwa.register(service, instance, { address, pid: process.pid, ...location, ...prepared.registration });
      addCleanup(() => registration!.unregister().catch(() => {})); // on failure, the registration expires with the session
    }
    const extraFields = await prepared.begin?.({ address, registration });
    log.info({ address, instance }, `${service}.started`);
    return { ...(extraFields as ExtraFields), address, stop: () => closers.close() };
  } catch (error) {
    await closers.close().catch((cause) => log.warn({ cause }, `${service}.not_closed`));
    throw error;
  }
}
