import { missingRight } from '../../activities/fuxi/admit/check-submitter.ts';
import { messageOf } from '../../services/base/errors.ts';
import { describeProblems } from '../../services/base/problems.ts';
import { parseJob } from '../../services/fuxi/core/document/document.ts';
import { type JsonObject, withDate } from '../../services/fuxi/core/schedule/job-dates.ts';
import { onChangeOf, watchedInputs } from '../../services/fuxi/core/schedule/watched-inputs.ts';
import { linkQueries } from '../../services/fuxi/sql/link-queries.ts';
import type { NameTables } from '../../services/fuxi/sql-contract.ts';
import type { Principal } from '../../workflows/rights/needs.ts';

const nameTables: NameTables = async (...args) => (await import('../../services/odps/stages/name-job-tables.ts')).nameJobTables(...args);

/** Why the principal may not use the files, tables, secrets or bindings of a job. A job without a date is checked for today. */
export async function jobRefusal(principal: Principal, document: JsonObject): Promise<string | undefined> {
  const parsed = parseJob(withDate(document, Date.now()));
  const linked = parsed.ok ? await linkQueries(parsed.job, nameTables) : parsed;
  if (!linked.ok) return `its document is not valid: ${describeProblems(linked.problems)}`;
  const watched = onChangeOf(document) ? watchedInputs(document, linked.job) : [];
  try {
    return missingRight(principal, linked.job, watched);
  } catch (error) {
    return messageOf(error);
  }
}
