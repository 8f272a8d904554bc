/** Reports what would keep a mirror from reading, the copies that another job writes too, and the sources that were not read. */

import { seriesOf } from '../../../services/fuxi/core/document/row-changes.ts';
import { mirrorProblems } from '../../../services/fuxi/core/plan/mirror-problems.ts';
import { findSharedCopy } from '../../../services/fuxi/core/plan/shared-copies.ts';
import type { MirrorSnapshot } from '../../../services/fuxi/mirror-contract.ts';
import type { PlanProblem } from '../../../services/fuxi/repository-contract.ts';
import { jobTableName } from '../../../services/odps/core/table-name.ts';
import { presentTablesOf } from '../inputs/present-tables.ts';
import { maySee } from './context.ts';
import type { PlannedMirror } from './planned-mirrors.ts';
import { isEdited } from './planned-mirrors.ts';
import type { Planning } from './planning.ts';
import { describeJob } from './planning.ts';

type Finding = Pick<PlanProblem, 'level' | 'message'>;

/** A source with one cause in each of its tables must not fill the plan. */
const FINDINGS_MAX = 50;

export function checkMirrors(planning: Planning): PlanProblem[] {
  const ofMirrors = planning.mirrors
    .filter(({ node }) => node.isSent)
    .flatMap((mirror) => {
      const at = (field: string, findings: Finding[]): PlanProblem[] =>
        findings.slice(0, FINDINGS_MAX).map((finding) => ({ ...finding, job: mirror.node.name, path: `tasks.${mirror.task}.${field}` }));
      const ofSource = mirror.snapshot ? sourceFindings(planning, mirror, mirror.snapshot) : [unreadFinding(mirror)];
      const ofSchema = mirror.node.document.schedule ? otherMirrors(planning, mirror) : [];
      return [...at('input', ofSource), ...at('output', ofSchema)];
    });
  return [...ofMirrors, ...loadsOfCopies(planning)];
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
  const { problems, warnings } = mirrorProblems(snapshot, { ...given, isFresh: false }, origin, (copy) => readersOf(planning, copy));
  const mistakes = new Set(isEdited(planning, mirror) ? mirrorProblems(snapshot, { ...given, isFresh: true }, origin).problems : []);
  return [
    ...[...mistakes].map((message): Finding => ({ level: 'error', message })),
    ...problems
      .filter((each) => !mistakes.has(each))
      .map((each): Finding => ({ level: 'warning', message: `its next run fails: ${each}` })),
    ...[...snapshot.warnings, ...warnings].map((message): Finding => ({ level: 'warning', message })),
  ];
}

/** Describes the tasks that read a table after the apply, also through views. */
function readersOf(planning: Planning, table: string): string[] {
  const readers = planning.graph.nodes.flatMap((node) => {
    const tasks = Object.values(node.resolved.tasks).filter((task) => presentTablesOf(task).includes(table));
    const job = describeJob(planning, node);
    return tasks.map(({ owner }) => (maySee(planning, node.document) ? `the task ${owner} of ${job}` : job));
  });
  return [...new Set(readers)];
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

/** The next run of a mirror undoes what another task has written to a copy. */
function loadsOfCopies(planning: Planning): PlanProblem[] {
  const scheduled = planning.mirrors.filter(({ node }) => node.document.schedule);
  const mirrorOf = new Map(scheduled.flatMap((mirror) => mirror.next.map(({ name }) => [name, mirror] as const)));
  return planning.graph.nodes
    .filter(({ document }) => document.schedule)
    .flatMap((node) =>
      Object.values(node.job.tasks).flatMap(({ owner, load }): PlanProblem | [] => {
        const mirror = load && mirrorOf.get(jobTableName(load.table));
        if (!mirror || !(node.isSent || mirror.node.isSent)) return [];
        const at = node.isSent
          ? { job: node.name, path: `tasks.${owner}.output` }
          : { job: mirror.node.name, path: `tasks.${mirror.task}.output` };
        const other = node.isSent ? `${describeJob(planning, mirror.node)} copies` : `${describeJob(planning, node)} writes`;
        return {
          level: 'error',
          ...at,
          message: `${other} ${load.table} too; rename the output, or add the table to the mirror's "except"`,
        };
      }),
    );
}
