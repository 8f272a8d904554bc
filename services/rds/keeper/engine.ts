/** An engine is how an RDS keeper runs Postgres: directly for a single instance (single-instance.ts), or through Patroni for several (patroni.ts). */
import type { Logger } from '../../base/log.ts';
import type { CertificateFiles } from '../../base/server-certificate.ts';
import type { NuwaClient } from '../../nuwa/contract.ts';
import type { Database } from '../contract.ts';
import type { DatabasePrograms } from '../programs-contract.ts';
import type { ChildContext } from './child.ts';

export const SETTINGS_FILE = 'settings.conf';

/** Dependencies that stay the same for the lifetime of a keeper. */
export interface KeeperContext extends ChildContext {
  node: string;
  /** `listen`: the address on which the instance's servers listen. `reachable`: the one at which other hosts reach them. */
  host: { listen: string; reachable: string };
  ports: { postgres: number; patroni: number; pool: number };
  key: string;
  /** Set if clients and standbys must use TLS. */
  tls?: { files: CertificateFiles | undefined; caFile: string | undefined } | undefined;
  programs: DatabasePrograms;
  nuwa: NuwaClient;
  /** Addresses of Nuwa for ZooKeeper clients. */
  zookeeper(): Promise<string[]>;
  nuwaServers(): readonly string[];
  log: Logger;
}

export interface EngineStatus {
  /** Whether this instance may be the primary. */
  isLeader: boolean;
  /** The standby that may take over, according to Patroni. Postgres lists a standby as synchronous some seconds earlier. */
  successor?: string;
  isCopying?: boolean;
  needsRestart?: boolean;
  problem?: string;
}

export interface Engine {
  /** Resolves with the reason if the engine exits by itself. */
  readonly ended: Promise<Error>;
  /** Fails if the engine does not answer. */
  poll(): Promise<EngineStatus>;
  /** Applies a new revision of the database's record (its desired state). */
  apply(database: Database, isPrimary: boolean): Promise<void>;
  /** Reloads the certificate of the engine's own port, if it has one. */
  reloadCertificate?(): Promise<void>;
  restart(): Promise<void>;
  switchover(to: string): Promise<void>;
  /** Standby only: drops the data directory, and copies it from the primary again. */
  copyAgain(): Promise<void>;
  /** Resolves when Postgres has shut down cleanly. */
  stop(): Promise<void>;
  kill(): void;
  /** Releases the leader lock, so that a standby can take over at once. Call it only after the engine and Postgres were killed. */
  resign(): Promise<void>;
}
