import type { RunFinder } from '../temporal/find-runs.ts';
import type { Author, GateCaller } from '../temporal/gate-contract.ts';
import type { WorkflowAccess } from '../temporal/workflow-access.ts';
import type { KeySources } from './authors.ts';
import type { Callers } from './callers.ts';

/** What the guards of one call work with. */
export interface GateCall {
  caller: GateCaller;
  access: WorkflowAccess;
  /** Checks the rights of somebody for whom the caller acts. The audit log still names the caller. */
  accessOf(author: Author): WorkflowAccess;
  callers: Callers;
  runs: RunFinder;
  keys: KeySources;
  secret: Buffer;
  namespace: string;
}
