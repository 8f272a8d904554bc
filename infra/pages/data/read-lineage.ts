import { ignoreCodes } from '../../../services/base/errors.ts';
import { isStepTable } from '../../../services/fuxi/core/job-master/pipelines.ts';
import { BATCH_COLUMN } from '../../../services/fuxi/tables-contract.ts';
import type { CheckedRecord, Output } from '../../../services/lineage/contract.ts';
import { withoutBatch } from '../../../services/lineage/versions.ts';
import { statesClient } from '../../../services/repair/client.ts';
import { tablesIn, withStatuses } from '../../../services/repair/core/late-records.ts';
import type { LineageAnswer } from '../../../services/repair/question-contract.ts';
import type { Viewer } from '../contract.ts';
import { readStatuses } from '../status.ts';
import { assertComplete } from './complete-states.ts';
import { hideSteps } from './hide-steps.ts';

/** The lineage of an output without the tables of pipelines' steps, and the steps that read it. Undefined if there is no such output. */
export async function readLineage(viewer: Viewer, target: Output): Promise<{ lineage: LineageAnswer; steps: CheckedRecord[] } | undefined> {
  const found = await statesClient(viewer.kuafu, viewer.cluster.name)
    .describe(withoutBatch(target), { timeoutMs: 120_000, signal: viewer.signal })
    .then(assertComplete)
    .catch(ignoreCodes('InvalidTarget'));
  if (!found) return undefined;
  const batch = target.partition?.[BATCH_COLUMN];
  const steps = found.downstream.filter(({ output }) => isStepTable(output.location));
  const lineage = hideSteps({
    ...found,
    records: found.records.filter(({ output }) => batch === undefined || output.partition?.[BATCH_COLUMN] === batch),
    downstream: found.downstream.filter((record) => !steps.includes(record)),
  });
  const { tables } = await readStatuses(viewer, { tables: tablesIn(lineage) });
  return { lineage: withStatuses(lineage, tables), steps };
}
