import type { BackupStore, SAVE_STEPS, SaveStep } from '../../services/backup/contract.ts';
import type { Parts } from '../../services/backup/core/manifest.ts';
import type { KuafuClient, ServiceClient } from '../../services/kuafu/contract.ts';
import type { NuwaClient } from '../../services/nuwa/contract.ts';
import type { MasterContract } from '../../services/pangu/master-contract.ts';

export interface BackupServices {
  backupSources: BackupSources;
  kuafu: KuafuClient;
  nuwa: NuwaClient;
  panguMaster: ServiceClient<MasterContract>;
  /** Makes the RDS databases archive their newest WAL. */
  flushDatabaseLogs(): Promise<void>;
  /** Runs `readTables` while the disks of ECS guests have point-in-time clones. `set` is the backup's id. */
  withClonedDisks<T>(set: string, readTables: () => Promise<T>): Promise<T>;
  isRunning(workflowId: string, runId: string): Promise<boolean>;
}

/** Reads the parts of a backup (Temporal, Postgres, Nuwa, configuration) from this cluster. Implemented in infra/backup. */
export interface BackupSources {
  readonly cluster: string;
  /** The id of the cluster's storage. */
  storage(): Promise<string>;
  /** The id of the backup that this cluster was restored from, if any. */
  restoredFrom(): Promise<string | undefined>;
  /** Checks that the other workers see the new file `name` in the store `to`. Errors: BadStore. */
  assertShared?(to: string, name: string): Promise<void>;
  /** One function per step, which saves the parts of that step. An interrupted function is called again. */
  readonly save: { readonly [Step in SaveStep]: (target: PartTarget) => Promise<Pick<Parts, (typeof SAVE_STEPS)[Step][number]>> };
}

export interface PartTarget {
  store: BackupStore;
  /** Directory for the files of a part. Ends with a slash. */
  prefixOf(part: keyof Parts): string;
}
