/** Temporal runs one workflow with an id at a time. So whoever took an id that Feitian will need could keep that work from starting. */
import { BACKUP_ID } from '../../services/backup/contract.ts';
import { REPAIR_ID } from '../../services/pangu/work-contract.ts';

/** Temporal ends the id of a scheduled run with its time. */
const OF_TEMPORAL = /^temporal-sys|-\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ$/;
const OF_FEITIAN = /^(rds|ecs|ots|oss|push|rollout|trigger)-|^(build|release)-.*-v\d+$/;
/** Ids that are made from the name of a job or pipeline, which may begin with any word. */
const GENERATED = /-[0-9a-f]{6}$|\.\d{4}-\d\d/;

/** @param application the service, database or guest that the workflow is about, which may use its own ids */
export function isReservedId(id: string, application?: string): boolean {
  const isOwn =
    application !== undefined && ([application, `push-${application}`].includes(id) || id.startsWith(`rollout-${application}-`));
  return [BACKUP_ID, REPAIR_ID].includes(id) || OF_TEMPORAL.test(id) || (OF_FEITIAN.test(id) && !GENERATED.test(id) && !isOwn);
}
