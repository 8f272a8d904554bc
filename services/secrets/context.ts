import type { Database, Queryable } from '../base/database.ts';
import type { Logger } from '../base/log.ts';
import type { KuafuClient } from '../kuafu/contract.ts';
import type { NuwaClient } from '../nuwa/contract.ts';
import type { Endpoints } from './contract.ts';
import type { SecretStore } from './store.ts';

/** Dependencies of the store's operations. */
export interface SecretsContext {
  readonly cluster: string;
  readonly db: Database;
  readonly store: SecretStore;
  readonly nuwa: NuwaClient;
  readonly kuafu: KuafuClient;
  readonly applications: ApplicationSecrets;
  endpoints(): Promise<Endpoints>;
  readonly log: Logger;
}

/** The secrets of apps, which Dayu versions with their configuration, so that a failed rollout can return to the values from before. */
export interface ApplicationSecrets {
  /** The newest values by name. A value that the cluster's key cannot decrypt is undefined. */
  read(application: string): Promise<Map<string, string | undefined>>;
  /** The apps that are bound to a group's secret. */
  boundTo(tx: Queryable, secret: { group: string; name: string }): Promise<string[]>;
  /** Gives a new value to the apps that are bound to a group's secret. */
  update(tx: Queryable, secret: { group: string; name: string; value: string }, user: string): Promise<void>;
}
