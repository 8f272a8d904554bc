import { Closers } from '../base/closers.ts';
import type { Database } from '../base/database.ts';
import { newId } from '../base/ids.ts';
import type { Logger } from '../base/log.ts';
import type { RoleConfig, RunningRole } from './config-contract.ts';
import type { Implementation, KuafuClient } from '../kuafu/contract.ts';
import { serve } from '../kuafu/server.ts';
import { joinCluster } from '../nuwa/client.ts';
import type { NuwaClient, Registration, ServiceInfo } from '../nuwa/contract.ts';
import type { PanguClient } from '../pangu/contract.ts';

/** What a role works with. All of it is closed when the role stops. */
export interface RoleParts {
  /** Of this process, among those with the same role. */
  instance: string;
  nuwa: NuwaClient;
  kuafu: KuafuClient;
  openDatabase(options?: { connectionsMax?: number }): Promise<Database>;
  openPangu(): Promise<PanguClient>;
  /** Closes something when the role stops, before everything that was opened earlier. */
  closing(close: () => unknown): void;
}

export interface PreparedRole<More extends object> {
  implementations: readonly Implementation[];
  /** What others read in Nuwa, besides address, node and process. `own`: the role registers by itself. */
  registration?: Partial<ServiceInfo> | 'own';
  /** Called when the role answers calls and is registered. Starts its background work. @returns what the caller gets besides `RunningRole` */
  begin?(running: { address: string; registration: Registration | undefined }): More | Promise<More>;
}

export interface RunRoleOptions {
  /** The name under which others find the role in Nuwa. */
  service: string;
  /** @default a new one */
  instance?: string;
  log: Logger;
}

/**
 * Runs a role: joins the cluster, lets `prepare` open what the role needs, answers calls, and registers. Stopping goes the other way, and so does a start that
 * fails half way.
 */
export async function runRole<More extends object = object>(
  config: RoleConfig,
  { service, instance = newId(service), log }: RunRoleOptions,
  prepare: (parts: RoleParts) => Promise<PreparedRole<More>>,
): Promise<RunningRole & { address: string } & More> {
  const { cluster, identity, guard = 'none', node } = config;
  const closers = new Closers();
  const closing = closers.add.bind(closers);
  try {
    const { nuwa, kuafu, leave } = await joinCluster({ cluster, nuwa: config.nuwa, creator: `${service}/${instance}`, identity, log });
    closing(leave);
    const prepared = await prepare({
      instance,
      nuwa,
      kuafu,
      closing,
      // Loaded here, because most roles have no tables, and some no files.
      async openDatabase(options) {
        if (!config.databaseUrl) throw new Error(`role ${service} needs databaseUrl`);
        const database = (await import('../base/database.ts')).openDatabase(config.databaseUrl, options);
        closing(database.close);
        return database.db;
      },
      async openPangu() {
        const pangu = (await import('../pangu/client.ts')).createPangu({ cluster, kuafu, nuwa, node: node?.id, log });
        closing(() => pangu.close());
        return pangu;
      },
    });
    const server = await serve({ address: config.listen, implementations: prepared.implementations, guard, cluster, log });
    closing(() => server.close());
    const { address } = server;
    const place = node ? { node: node.id, rack: node.rack } : {};
    let registration: Registration | undefined;
    if (prepared.registration !== 'own') {
      registration = await nuwa.register(service, instance, { address, pid: process.pid, ...place, ...prepared.registration });
      closing(() => registration!.unregister().catch(() => {})); // it expires with the session
    }
    const more = await prepared.begin?.({ address, registration });
    log.info({ address, instance }, `${service}.started`);
    return { ...(more as More), address, stop: () => closers.close() };
  } catch (error) {
    await closers.close().catch((cause) => log.warn({ cause }, `${service}.not_closed`));
    throw error;
  }
}
