import type { CheckedRecord, Output } from '../../lineage/contract.ts';
import { datesSharing } from '../../lineage/core/output-dates.ts';
import { areSameParameters } from '../../shennong/core/schedule-parameters.ts';
import type { PeriodRecords } from './check-periods.ts';
import type { JobHistory } from './job-history.ts';
import { exportedOutputs, rereadExports } from './job-outputs.ts';
import { distinctOutputs, outputKey } from './match-outputs.ts';
import type { Period } from './periods.ts';
import type { PeriodSteps } from './pipeline-steps.ts';

interface RecordedData {
  outputsOf(period: Period): Output[];
  /** The keys of the outputs that some run has also read. */
  ownInputs: Set<string>;
}

/** A pipeline declares no inputs and outputs, so lineage has to tell them. */
export function recordedData({ parameters }: JobHistory, records: PeriodRecords, latest: PeriodSteps | undefined): RecordedData {
  const isOwn = (record: CheckedRecord): boolean => areSameParameters(record.parameters, parameters);
  const all = [...records.byOutput.values()].filter(isOwn);
  const exported = latest ? exportedOutputs(latest.steps).map((output) => ({ ...latest, output })) : [];
  const shared = [...all, ...exported].flatMap((record) => {
    const isWrittenOn = datesSharing(outputKey(record.output), record);
    return isWrittenOn ? [{ ...record, isWrittenOn }] : [];
  });
  const recordsOf = ({ period }: Period): CheckedRecord[] => (records.byPeriod.get(period) ?? []).filter(isOwn);
  return {
    outputsOf: (period) =>
      distinctOutputs([...recordsOf(period), ...shared.filter(({ isWrittenOn }) => isWrittenOn(period.date))].map(({ output }) => output)),
    ownInputs: new Set([...all.flatMap(({ ownInputs = [] }) => ownInputs), ...(latest ? rereadExports(latest.steps) : [])].map(outputKey)),
  };
}
