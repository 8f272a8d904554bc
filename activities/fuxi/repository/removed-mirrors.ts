/** Finds the mirrors that an apply removes. No run of theirs will follow that could mark their copies as abandoned. */

import { parseJob } from '../../../services/fuxi/core/document/document.ts';
import type { Job } from '../../../services/fuxi/core/document/job.ts';
import { mirroredSchemas, seriesOf } from '../../../services/fuxi/core/document/row-changes.ts';
import { type JsonObject, withDate } from '../../../services/fuxi/core/schedule/job-dates.ts';
import type { LineageChange } from '../../../services/lineage/publish-contract.ts';
import type { MatchedJob } from './match-schedules.ts';

export function removedMirrors({ stored, former, document }: MatchedJob): LineageChange['mirrors'] {
  const before = jobOf((stored ?? former[0])?.document);
  if (!before) return undefined;
  const after = jobOf(document);
  const kept = after ? mirroredSchemas(after) : [];
  const schemas = mirroredSchemas(before).filter((schema) => !kept.includes(schema));
  return schemas.length > 0 ? { job: seriesOf(before), schemas } : undefined;
}

function jobOf(document: JsonObject | undefined): Job | undefined {
  const parsed = document && parseJob(withDate(document, Date.now()));
  return parsed?.ok ? parsed.job : undefined;
}
