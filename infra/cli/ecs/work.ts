/** Runs the workflows with which `feitian ecs` changes a guest (`machine` in their documents), or each guest of a group. */
import type { z } from 'zod';
import { Guests } from '../../../services/ecs/client.ts';
import type { Guest } from '../../../services/ecs/contract.ts';
import { hasNameOrGroup } from '../../../services/ecs/core/rules.ts';
import { type GuestResult, guestWorkflowId, MAINTENANCE_WORKFLOW } from '../../../services/ecs/work-contract.ts';
import { withClusterConnection } from '../../connect/cluster.ts';
import { say, withNpxPrefix } from '../../terminal/action.ts';
import { sanitizeText } from '../../terminal/sanitize.ts';
import { runChangeWorkflow } from '../shared/run-steps.ts';

const OPTION_NAMES = {
  ...{ machine: 'the name', snapshot: 'the name of the snapshot', 'from.machine': 'the name', 'from.snapshot': 'the name of the snapshot' },
  ...{ memoryMiB: '--memory', diskBytes: '--disk', quotaGroup: '--quota-group', routerPort: '--router-port' },
  ...{ port: 'the port', from: '<from>', to: 'the target' },
};

/**
 * Runs a workflow on a guest, and shows its steps. It first waits for a running maintenance workflow (`waitsFor`); with `force`, it cancels a running
 * workflow with the same id (`cancels`). @returns undefined after Ctrl-C, which does not stop the workflow
 */
export function runGuestWorkflow<Schema extends z.ZodType<{ machine: string }>>(
  dir: string,
  type: string,
  schema: Schema,
  given: z.input<Schema> & { machine: string },
): Promise<GuestResult | undefined> {
  const { machine: name } = given;
  const [workflowId, status] = [guestWorkflowId(name), `feitian ecs status ${name}`];
  return runChangeWorkflow(dir, {
    type,
    name,
    workflowId,
    schema,
    given,
    fields: OPTION_NAMES,
    status,
    waitsFor: MAINTENANCE_WORKFLOW,
    cancels: 'force' in given && given.force === true,
  });
}

/** Runs `work` for the named guest, or for each member of the named group that `choose` keeps. Stops at the first failure or Ctrl-C. */
export async function forEachGuest(
  dir: string,
  name: string,
  work: (machine: string) => Promise<GuestResult | undefined>,
  choose = (members: Guest[]): Guest[] => members,
): Promise<GuestResult[] | undefined> {
  const all = await withClusterConnection(dir, ({ nuwa }) => new Guests(nuwa).list());
  const names = choose(all.filter((each) => hasNameOrGroup(each, name))).map((each) => each.name);
  const results: GuestResult[] = [];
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

export const summaryOf = ({ summary }: GuestResult): string => withNpxPrefix(sanitizeText(summary));
export const summariesOf = (results: readonly GuestResult[]): string => results.map(summaryOf).join('\n');

export function parseDiskName(text: string): { machine: string; snapshot?: string } {
  const at = text.indexOf('@');
  return at < 0 ? { machine: text } : { machine: text.slice(0, at), snapshot: text.slice(at + 1) };
}
