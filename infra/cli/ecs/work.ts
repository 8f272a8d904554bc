import type { z } from 'zod';
import { Machines } from '../../../services/ecs/client.ts';
import type { Machine } from '../../../services/ecs/contract.ts';
import { isCalled } from '../../../services/ecs/core/rules.ts';
import { CARE_WORKFLOW, type MachineResult, machineWorkflowId } from '../../../services/ecs/work-contract.ts';
import { asTyped, say } from '../../terminal/action.ts';
import { inCluster } from '../../connect/cluster.ts';
import { runSteps } from '../shared/run-steps.ts';
import { shownLines } from '../../terminal/shown.ts';

const FIELDS = {
  ...{ machine: 'the name', snapshot: 'the name of the snapshot', 'from.machine': 'the name', 'from.snapshot': 'the name of the snapshot' },
  ...{ memoryMiB: '--memory', diskBytes: '--disk', quotaGroup: '--quota-group', routerPort: '--router-port' },
  ...{ port: 'the port', from: '<from>', to: 'the target' },
};

/** Runs a workflow on a guest, and shows its steps. @returns undefined after Ctrl-C, which does not stop the workflow */
export function runWork<Schema extends z.ZodType<{ machine: string }>>(
  dir: string,
  type: string,
  schema: Schema,
  given: z.input<Schema> & { machine: string },
): Promise<MachineResult | undefined> {
  const { machine: name } = given;
  const [workflowId, status] = [machineWorkflowId(name), `feitian ecs status ${name}`];
  return runSteps(dir, {
    type,
    name,
    workflowId,
    schema,
    given,
    fields: FIELDS,
    status,
    waitsFor: CARE_WORKFLOW,
    cancels: 'force' in given && given.force === true,
  });
}

/** Runs `work` for the named guest, or for each member of the named group that `choose` keeps. Stops at the first failure or Ctrl-C. */
export async function forEachCalled(
  dir: string,
  name: string,
  work: (machine: string) => Promise<MachineResult | undefined>,
  choose = (members: Machine[]): Machine[] => members,
): Promise<MachineResult[] | undefined> {
  const all = await inCluster(dir, ({ nuwa }) => new Machines(nuwa).list());
  const names = choose(all.filter((each) => isCalled(each, name))).map((each) => each.name);
  const results: MachineResult[] = [];
  let isComplete = false;
  try {
    for (const each of names.length > 0 ? names : [name]) {
      const result = await work(each);
      if (!result) return undefined;
      results.push(result);
    }
    isComplete = true;
    return results;
  } finally {
    if (!isComplete && results.length > 0) say(summariesOf(results));
  }
}

export const summaryOf = ({ summary }: MachineResult): string => asTyped(shownLines(summary));
export const summariesOf = (results: readonly MachineResult[]): string => results.map(summaryOf).join('\n');

/** Parses `NAME` or `NAME@SNAPSHOT`. */
export function parseDisk(text: string): { machine: string; snapshot?: string } {
  const at = text.indexOf('@');
  return at < 0 ? { machine: text } : { machine: text.slice(0, at), snapshot: text.slice(at + 1) };
}
