import { type Condition, type ConditionValues, conditionHolds } from './policy-conditions.ts';
import { matchesWildcards } from './wildcards.ts';

/**
 * Bucket policies in AWS's policy language. A statement applies to a request if all its parts match. Deny overrides Allow.
 *
 * A principal is an access key id, or `*` for everyone including anonymous callers. Key names are not principals, because anyone who creates a key
 * can choose its name.
 */
export interface Policy {
  readonly statements: readonly Statement[];
}

export interface Statement {
  readonly allows: boolean;
  readonly principals: readonly string[];
  readonly actions: readonly string[];
  /** Patterns such as `bucket/docs/*`. */
  readonly resources: readonly string[];
  readonly conditions: readonly Condition[];
}

export interface PolicyRequest {
  /** An access key id; undefined for an anonymous request. */
  readonly caller: string | undefined;
  readonly action: string;
  /** `bucket` or `bucket/key`. */
  readonly resource: string;
  readonly conditionValues: ConditionValues;
}

export function evaluatePolicy(policy: Policy, { caller, action, resource, conditionValues }: PolicyRequest): 'allow' | 'deny' | undefined {
  let decision: 'allow' | undefined;
  for (const { allows, principals, actions, resources, conditions } of policy.statements) {
    if (allows && decision) continue;
    if (!principals.some((principal) => principal === '*' || principal === caller)) continue;
    if (!actions.some((pattern) => matchesWildcards(pattern, action))) continue;
    if (!resources.some((pattern) => matchesWildcards(pattern, resource))) continue;
    if (!conditions.every((condition) => conditionHolds(condition, conditionValues))) continue;
    if (!allows) return 'deny';
    decision = 'allow';
  }
  return decision;
}

export const isPublic = ({ statements }: Policy): boolean =>
  statements.some(({ allows, principals }) => allows && principals.includes('*'));
