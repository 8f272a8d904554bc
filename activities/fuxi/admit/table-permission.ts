import type { Caller } from '../../../services/kuafu/guard-contract.ts';
import { jobTableName, tableResources } from '../../../services/odps/client.ts';
import type { ActivityCaller } from '../../caller.ts';
import type { RequiredPermission } from '../../signed-by.ts';

/** Whether the holder has this right on the table or on its schema. @param table as the catalogue names it */
export const mayUseTable = ({ may, cluster }: Pick<ActivityCaller, 'may' | 'cluster'>, operation: string, table: string): boolean =>
  tableResources(table, cluster).some((resource) => may(operation, resource));

/** The permission that the signer of a job needs for a SQL table. A right on the table's schema is enough, if the signer has it. */
export function tablePermission(
  signer: Pick<Caller, 'refusal'>,
  operation: 'read' | 'write',
  table: string,
  cluster: string,
): RequiredPermission {
  const [own, schema] = tableResources(jobTableName(table), cluster);
  return { operation, resource: signer.refusal(operation, schema) === undefined ? schema : own };
}
