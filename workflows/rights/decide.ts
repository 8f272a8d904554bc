/** Decides whether a principal may act on a workflow. It is pure and never throws, whatever the workflow's type and arguments are. */
import { tryOr } from '../../services/base/errors.ts';
import { DECLARATIONS } from './declarations.ts';
import { anyOf, type Declaration, type Input, inputOf, isAdministrator, type Messages, type Principal, type Rule } from './needs.ts';
import { administrator } from './rules.ts';

/** A workflow as a request starts it, as the first event of its history describes it, or as a schedule would start it. */
export interface Workflow {
  type: string;
  taskQueue: string;
  args: readonly unknown[];
}

export type Action = { kind: 'start' | 'see' | 'control' } | { kind: keyof Messages; name: string };

export const ADMINISTRATOR_ONLY = "that needs the administrator's key";

/** Why the action is refused, or undefined if it is allowed. To start jobs, also check the data that `jobsIn` the workflow use. */
export function refusalOf(principal: Principal, action: Action, workflow: Workflow): string | undefined {
  const rule = ruleOf(action, workflow);
  if (rule === 'internal') return 'only the cluster does that';
  if (isAdministrator(principal)) return undefined;
  const { cluster, may } = principal;
  try {
    const unmet = rule(firstArgument(workflow), principal).find(
      (need) => !need.some(({ operation, resource }) => may(operation, resource(cluster))),
    );
    if (!unmet) return undefined;
    const [right] = unmet;
    return right ? `that needs the right ${right.resource(cluster)}:${right.operation}` : ADMINISTRATOR_ONLY;
  } catch {
    return `its input is not valid, so ${ADMINISTRATOR_ONLY}`;
  }
}

/** The resources that an action is about, for the audit log. */
export function resourcesOf(principal: Principal, action: Action, workflow: Workflow): string[] {
  const rule = ruleOf(action, workflow);
  const needs = () => (rule === 'internal' ? [] : rule(firstArgument(workflow), { ...principal, areJobsChecked: true }));
  return tryOr(() => needs().flatMap(([right]) => right?.resource(principal.cluster) ?? []), []);
}

/** The job documents of a workflow that `refusalOf` lets a principal start. The tables that they use are known only after their SQL is linked. */
export const jobsIn = (workflow: Workflow): Input[] => declarationOf(workflow).jobs?.(firstArgument(workflow)) ?? [];

const isDeclared = (type: string): type is keyof typeof DECLARATIONS => Object.hasOwn(DECLARATIONS, type);

const firstArgument = ({ type, args }: Workflow): Input => (args.length > 0 && isDeclared(type) ? inputOf(args[0]) : {});

function ruleOf(action: Action, workflow: Workflow): Rule | 'internal' {
  const { start, see, control, messages } = declarationOf(workflow);
  if ('name' in action && !messages[action.kind]?.includes(action.name)) return administrator;
  if (action.kind === 'start') return start !== 'internal' && carriesState(workflow) ? administrator : start;
  return { see, query: see, control, update: control, signal: 'internal' as const }[action.kind];
}

/** A workflow trusts the state that its previous run passes on (continue-as-new), so a user must not supply any. */
const carriesState = ({ args }: Workflow): boolean => args.length > 1 || (args[0] as Input | null | undefined)?.carried !== undefined;

/** A type that is not Feitian's belongs to the service that is named like its task queue, as that of a deployed pipeline is. */
function declarationOf({ type, taskQueue }: Workflow): Declaration {
  if (isDeclared(type)) return DECLARATIONS[type];
  return {
    start: administrator,
    see: () => [anyOf(['read', 'run'], 'dayu', taskQueue)],
    control: () => [anyOf(['run'], 'dayu', taskQueue)],
    messages: {},
  };
}
