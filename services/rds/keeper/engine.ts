/** What runs Postgres: the keeper itself for one instance (plain.ts), Patroni for several (patroni.ts). */
import type { Logger } from '../../base/log.ts';
import type { NuwaClient } from '../../nuwa/contract.ts';
import type { Database } from '../contract.ts';
import type { DatabasePrograms } from '../programs-contract.ts';
import type { Starter } from './child.ts';

export const SETTINGS_FILE = 'settings.conf';

/** What stays the same as long as a keeper lives. */
export interface Surroundings extends Starter {
  node: string;
  /** Where its servers listen, and where other machines reach them. */
  host: { listen: string; reachable: string };
  ports: { postgres: number; patroni: number; pool: number };
  key: string;
  programs: DatabasePrograms;
  nuwa: NuwaClient;
  /** Addresses of Nuwa for ZooKeeper clients. */
  zookeeper(): Promise<string[]>;
  log: Logger;
}

export interface EngineView {
  /** Whether this instance may be the primary. */
  isLeader: boolean;
  /** The standby that may take over. Postgres calls a standby synchronous some seconds before Patroni has recorded it. */
  successor?: string;
  isCopying?: boolean;
  needsRestart?: boolean;
  problem?: string;
}

export interface Engine {
  /** Resolves with the reason when it has ended by itself. */
  readonly ended: Promise<Error>;
  /** Fails if it does not answer. */
  look(): Promise<EngineView>;
  /** Passes on a new record. */
  apply(database: Database, isPrimary: boolean): Promise<void>;
  restart(): Promise<void>;
  switchover(to: string): Promise<void>;
  /** Of a standby: drops its files, and copies those of the primary again. */
  copyAgain(): Promise<void>;
  /** Resolves when Postgres has stopped in good order. */
  stop(): Promise<void>;
  /** Ends it at once. */
  kill(): void;
  /** After `kill`, and after Postgres was killed: lets a standby take over now. */
  resign(): Promise<void>;
}
