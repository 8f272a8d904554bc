import type { Logger } from '../base/log.ts';
import type { KuafuClient } from '../kuafu/contract.ts';
import type { NuwaClient } from '../nuwa/contract.ts';
import type { PanguClient } from '../pangu/contract.ts';
import type { RequestLimits } from './request-limits.ts';
import type { TableArchive } from './restore/archive.ts';
import type { Replays } from './restore/replays.ts';
import type { Store } from './store/open-store.ts';

/** The dependencies of one frontend: a stateless OTS server process (the role `ots`), of which any number can run. */
export interface Frontend {
  readonly cluster: string;
  /** The Postgres with the tables. Read this again for each call or background step, because the tables can move to another database. */
  readonly store: Store;
  readonly limits: RequestLimits;
  readonly log: Logger;
  nowMs(): number;
  /** Wakes the background loops, after a table has changed or a task was created. */
  wakeWork(): void;
  /** Only exports, imports and restores need other services. */
  readonly kuafu: KuafuClient;
  readonly nuwa: NuwaClient;
  pangu(): Promise<PanguClient>;
  /** Directory for temporary files. */
  readonly dataDir: string;
  /** The WAL archive of the tables' database, if it has one. Restores replay it in temporary Postgres servers (`replays`). */
  archive?(): Promise<TableArchive | undefined>;
  readonly replays?: Replays;
}
