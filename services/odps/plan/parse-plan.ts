import { nodesIn, parseExactly } from '../../datasets/client.ts';
import { CannotSplit } from './cannot-split.ts';
import { assertKnownPlan } from './known-plan.ts';
import type { Operator } from './plan-format.ts';

/** Parses DuckDB's `json_serialize_plan`, or throws CannotSplit. Calls of the named `functions` are marked as user-defined. */
export function parsePlan(json: string, functions: readonly string[] = []): Operator {
  const answer = parse(json) as { error: boolean; error_message?: string; plans?: unknown[] };
  if (answer.error) throw new CannotSplit(`DuckDB can't describe its plan: ${answer.error_message}`);
  if (answer.plans?.length !== 1) throw new CannotSplit('it is not one query');
  const [plan] = answer.plans;
  assertKnownPlan(plan);
  for (const node of functions.length > 0 ? nodesIn(plan) : [])
    if (node.expression_class === 'BOUND_FUNCTION' && functions.includes(String(node.name))) Object.assign(node, { isUserDefined: true });
  return plan;
}

function parse(json: string): unknown {
  try {
    return parseExactly(json);
  } catch (error) {
    throw new CannotSplit("DuckDB's description of its plan is not JSON", { cause: error });
  }
}
