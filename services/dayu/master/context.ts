import type { z } from 'zod';
import type { Database, Queryable } from '../../base/database.ts';
import type { Logger } from '../../base/log.ts';
import type { PanguClient } from '../../pangu/contract.ts';
import type { Instance } from '../agent-contract.ts';
import type { Rollout } from '../contract.ts';
import type { dayuMasterService, PlannerInput, RolloutPort } from '../master-contract.ts';
import type { Routes } from './routes.ts';

/** Dependencies of the operations of Dayu's master. */
export interface MasterContext {
  readonly db: Database;
  readonly workflows: RolloutPort;
  readonly pangu: Pick<PanguClient, 'stat' | 'glob'>;
  /** The nodes whose Tubo is registered in Nuwa. */
  nodes(): Promise<PlannerInput['nodes']>;
  instancesOn(node: string): Promise<Instance[]>;
  /** Whether an instance of the application has left a log on the node. */
  hasLogs(node: string, application: string): Promise<boolean>;
  /** Throws if a rollout must not begin. It runs in the transaction that locks the application. */
  admitRollout?(tx: Queryable, rollout: Rollout, input: PlannerInput): Promise<void>;
  isUpgrading(): Promise<boolean>;
  /** When the cluster was restored from a backup, if it was. */
  readonly restoredAtMs?: number | undefined;
  /** The cluster's key for secrets. */
  secretKey(): Promise<Uint8Array>;
  /** The routing settings in Nuwa. */
  readonly routes: Routes;
  readonly log: Logger;
}

type Methods = (typeof dayuMasterService)['methods'];
export type Request<Name extends keyof Methods> = z.output<Methods[Name]['request']>;
export type Reply<Name extends keyof Methods> = z.input<Methods[Name]['response']>;
