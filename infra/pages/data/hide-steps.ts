import { isStepTable } from '../../../services/fuxi/core/job-master/pipelines.ts';
import type { Lineage, Reason, RecordedInput } from '../../../services/lineage/contract.ts';
import { outputName } from '../../../services/lineage/core/locations.ts';

type Made = Lineage['records'][number];

/** Removes the tables of pipelines' steps from what is upstream. Whatever has read one gets that step's inputs, and its reasons to be stale. */
export function hideSteps(lineage: Lineage): Lineage {
  const steps = new Map(
    lineage.upstream.filter(({ output }) => isStepTable(output.location)).map((step) => [outputName(step.output), step]),
  );
  const stepsIn = ({ outputs }: RecordedInput): Made[] => outputs.flatMap((output) => steps.get(outputName(output)) ?? []);
  const stepOf = ({ kind, subject = '' }: Reason): Made | undefined =>
    kind === 'inputStale' || kind === 'inputUnknown' ? steps.get(subject) : undefined;
  const bypass = (record: Made): Made => {
    // The iteration of a set also visits what is added meanwhile.
    const inputs = new Set(record.inputs);
    for (const input of inputs) for (const step of stepsIn(input)) for (const each of step.inputs) inputs.add(each);
    const reasons = new Set(record.reasons);
    for (const reason of reasons) for (const each of stepOf(reason)?.reasons ?? []) reasons.add(each);
    return {
      ...record,
      inputs: [...inputs].filter((input) => stepsIn(input).length === 0 && !isStepTable(input.source ?? '')),
      reasons: [...new Map([...reasons].filter((reason) => !stepOf(reason)).map((reason) => [JSON.stringify(reason), reason])).values()],
    };
  };
  const upstream = lineage.upstream.filter(({ output }) => !isStepTable(output.location));
  return { ...lineage, records: lineage.records.map(bypass), upstream: upstream.map(bypass) };
}
