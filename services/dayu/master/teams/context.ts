import type { AuditLog } from '../../../audit/contract.ts';
import type { NuwaClient } from '../../../nuwa/contract.ts';
import type { PanguClient } from '../../../pangu/contract.ts';
import type { Owners } from '../../../zhongkui/owners-contract.ts';
import type { MasterContext } from '../context.ts';

export interface TeamsContext extends Pick<MasterContext, 'db'> {
  readonly audit?: AuditLog | undefined;
  readonly cluster: string;
  readonly nuwa: NuwaClient;
  readonly pangu: PanguClient;
  /** The guard's copy. */
  readonly owners: Owners | undefined;
}
