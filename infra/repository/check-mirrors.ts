/** Reports what would keep a mirror from reading, the copies that another job writes too, and the sources that were not read. */

import { seriesOf } from '../../services/fuxi/core/document/row-changes.ts';
import { briefly } from '../../services/fuxi/core/job-master/warnings.ts';
import { mirrorProblems } from '../../services/fuxi/core/plan/mirror-problems.ts';
import { findSharedCopy } from '../../services/fuxi/core/plan/shared-copies.ts';
import type { MirrorSnapshot } from '../../services/fuxi/mirror-contract.ts';
import type { PlanProblem } from '../../services/fuxi/repository-contract.ts';
import type { PlannedMirror } from './planned-mirrors.ts';
import { isEdited } from './planned-mirrors.ts';
import type { Planning } from './planning.ts';
import { describeJob } from './planning.ts';

type Finding = Pick<PlanProblem, 'level' | 'message'>;

/** A source with one cause in each of its tables must not fill the plan. */
const FINDINGS_MAX = 50;

export function checkMirrors(planning: Planning): PlanProblem[] {
  return planning.mirrors
    .filter(({ node }) => node.isSent)
    .flatMap((mirror) => {
      const at = (field: string, findings: Finding[]): PlanProblem[] =>
        findings.slice(0, FINDINGS_MAX).map((finding) => ({ ...finding, job: mirror.node.name, path: `tasks.${mirror.task}.${field}` }));
      const ofSource = mirror.snapshot ? sourceFindings(planning, mirror, mirror.snapshot) : [unreadFinding(mirror)];
      const ofSchema = mirror.node.document.schedule ? [...otherMirrors(planning, mirror), ...otherLoads(planning, mirror)] : [];
      return [...at('input', ofSource), ...at('output', ofSchema)];
    });
}

function unreadFinding({ program, own, whyUnread }: PlannedMirror): Finding {
  const standIn = own.length > 0 ? ", so the last run's stand in" : '';
  return { level: 'unchecked', message: `the present tables and columns of ${program.connection} are not known${standIn}: ${whyUnread}` };
}

/** What the source has done to an unchanged mirror must not hold up other changes. Neither must what only a fresh run can settle. */
function sourceFindings(planning: Planning, mirror: PlannedMirror, snapshot: MirrorSnapshot): Finding[] {
  const { node, program, group, contents, next } = mirror;
  const namesOf = (mirrors: readonly PlannedMirror[]): Set<string> => new Set(mirrors.flatMap((each) => each.next.map(({ name }) => name)));
  // A copy that moves to another mirror is not left behind.
  const moved = namesOf(planning.mirrors.filter((other) => other !== mirror && other.isComplete));
  for (const { name } of next) moved.delete(name);
  const given = { ...contents, copies: contents.copies.filter(({ state }) => !moved.has(state.name)), job: seriesOf(node.job) };
  const origin = { group, connection: program.connection, schema: program.schema };
  const { problems, warnings } = mirrorProblems(snapshot, { ...given, isFresh: false }, origin);
  const mistakes = new Set(isEdited(planning, mirror) ? mirrorProblems(snapshot, { ...given, isFresh: true }, origin).problems : []);
  return [
    ...[...mistakes].map((message): Finding => ({ level: 'error', message })),
    ...problems
      .filter((each) => !mistakes.has(each))
      .map((each): Finding => ({ level: 'warning', message: `its next run fails: ${each}` })),
    ...[...snapshot.warnings, ...warnings].map((message): Finding => ({ level: 'warning', message })),
  ];
}

/** The request's mirrors come first, so each pair is found at one of them. */
function otherMirrors(planning: Planning, mirror: PlannedMirror): Finding[] {
  const later = planning.mirrors.slice(planning.mirrors.indexOf(mirror) + 1);
  return later
    .filter(({ node, program }) => node.document.schedule && program.schema === mirror.program.schema)
    .flatMap((other): Finding | [] => {
      const job = describeJob(planning, other.node);
      const shared = findSharedCopy(mirror, other);
      if (shared)
        return { level: 'error', message: `${job} copies ${shared} too; add that to "except" in one of them, or choose another "schema"` };
      if (mirror.isComplete && other.isComplete) return [];
      return { level: 'unchecked', message: `only a run shows whether ${job} copies one of the same tables` };
    });
}

function otherLoads(planning: Planning, { next }: PlannedMirror): Finding[] {
  const { graph, mirrors } = planning;
  return graph.nodes
    .filter((node) => node.document.schedule)
    .flatMap((node): Finding | [] => {
      const ofMirrors = mirrors.filter((each) => each.node === node).flatMap((each) => each.next.map(({ name }) => name));
      const loaded = new Set(node.outputs.map(({ location }) => location));
      for (const name of ofMirrors) loaded.delete(name);
      const shared = next.map(({ name }) => name).filter((name) => loaded.has(name));
      if (shared.length === 0) return [];
      const message = `${describeJob(planning, node)} writes ${briefly(shared)} too; rename that output, or add the table to "except"`;
      return { level: 'error', message };
    });
}
