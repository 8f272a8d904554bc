/**
 * Parses rollout and removal documents, and interprets a rollout's counts and gate. Parsing takes any JSON value, and returns the document with all
 * defaults, or all its problems with their paths. It runs in the workflow, and also in `feitian dayu deploy` before anything is sent.
 */
import { z } from 'zod';
import { schemaProblems } from '../../base/problems.ts';
import { type Descriptor, type Placement, type Problem, type Removal, type Rollout, removalSchema, rolloutSchema } from '../contract.ts';
import type { PlannerInput } from '../master-contract.ts';

// Workflows may not compile code at run time. Zod's interpreter gives the same results.
z.config({ jitless: true });

export type ParsedRollout = { ok: true; rollout: Rollout } | { ok: false; problems: Problem[] };

export function parseRollout(document: unknown): ParsedRollout {
  const parsed = rolloutSchema.safeParse(document);
  if (!parsed.success) return { ok: false, problems: schemaProblems(parsed.error) };
  const problems = contradictions(parsed.data);
  return problems.length > 0 ? { ok: false, problems } : { ok: true, rollout: parsed.data };
}

export function parseRemoval(document: unknown): { ok: true; removal: Removal } | { ok: false; problems: Problem[] } {
  const parsed = removalSchema.safeParse(document);
  return parsed.success ? { ok: true, removal: parsed.data } : { ok: false, problems: schemaProblems(parsed.error) };
}

/** Finds the problems that a schema can't express. `traffic` lists the percentages of requests ("shares") that the canary gets in turn. */
function contradictions({ approval, canary, targets, stop, restart, instances, traffic, gate }: Rollout): Problem[] {
  const problems: Problem[] = [];
  if (stop && (targets || restart || instances))
    problems.push({ path: 'stop', message: 'ends all instances, so it cannot be combined with "targets", "restart" or "instances"' });
  if (traffic && canary === 0) problems.push({ path: 'traffic', message: 'needs a canary, but "canary" is 0' });
  if (traffic && gate.bakeMs === 0) problems.push({ path: 'traffic', message: 'needs time for each share, but "gate.bakeMs" is 0' });
  if (approval && canary === 0) problems.push({ path: 'approval', message: 'needs a canary, but "canary" is 0' });
  if (targets && !targets.nodes && !targets.racks) problems.push({ path: 'targets', message: 'must name "nodes", "racks" or both' });
  for (const [key, names] of Object.entries(targets ?? {})) {
    names?.forEach((name, i) => {
      if (names.indexOf(name) < i) problems.push({ path: `targets.${key}[${i}]`, message: `lists ${name} twice` });
    });
  }
  return problems;
}

/** Resolves a number, or a percentage of `total` like `"50%"`, to 1..`total`. Limits on unavailable nodes round down, wave sizes up. */
export function resolveCount(count: number | string, total: number, round: 'up' | 'down'): number {
  const wanted = typeof count === 'number' ? count : (Number(count.slice(0, -1)) * total) / 100;
  return Math.min(Math.max(1, round === 'up' ? Math.ceil(wanted) : Math.floor(wanted)), Math.max(1, total));
}

/**
 * Whether the rollout's gate (its check of new instances) evaluates HTTP responses: only for a new version or configuration. Added or replaced
 * instances must be able to start even while the service returns errors, for example because its database is down.
 */
export function gateChecksResponses(
  { gate, instances, stop }: Rollout,
  { placements, deployment }: Pick<PlannerInput, 'placements' | 'deployment'>,
): boolean {
  if (gate.health !== undefined) return gate.health !== 'none';
  if (stop) return false;
  const runsOtherDeployment = ({ version, configuration }: Placement): boolean =>
    version !== deployment.release.version || configuration !== deployment.configuration.version;
  return placements.length === 0 ? !instances : placements.some(runsOtherDeployment);
}

/** The roles on which a rollout requests the health-check path in `gate.health`: `web`, or else all that have a port named `http`. */
export function rolesWithHealthPath({ roles }: Descriptor): string[] {
  const all = Object.keys(roles).filter((role) => 'http' in roles[role]!.ports);
  return all.includes('web') ? ['web'] : all;
}
