/**
 * The version of a run. A run must replay with the commands that it has recorded, so it keeps the behaviour of the release that started it. A job
 * decides its version once, and records it as one patch marker. What only earlier runs do is in `earlier/`, and the code that both share asks `has`.
 *
 * Never decline a marker for the sake of older workers: the run would accept its document, and ignore a part of it. An older worker that can't replay
 * a run fails the workflow task, and Temporal offers it again.
 */
import { patched } from '@temporalio/workflow';
import type { JsonObject } from '../../services/fuxi/core/schedule/job-dates.ts';

/** The markers of the versions, from the oldest. Each includes those before it. To change a job's commands, add one. */
const VERSIONS = [
  'short-steps', // Quick activities are local ones.
  'tasks-in-job', // Small tasks run in the job's own workflow, and start no timer during a local activity.
  'steps-take-turns', // Local activities run one at a time.
  'fewer-reports', // A small job does not write the phase `publishing` to its search attribute.
  'one-marker', // Exchanges have names that say what they do.
  'quick-steps', // Tasks inherit containers, the workflow plans simple tasks itself, and search attributes are written together.
  'job-version-7', // One activity prepares each SQL table, and the empty result of checks is not read.
  'one-plan', // The run takes the current path.
] as const;
type Version = (typeof VERSIONS)[number];

/** Changes that any run can take up halfway, with a marker of their own. From the version given here, they need none. */
const PATCHES = {
  'publishing-is-recorded': 'fewer-reports',
  'all-task-masters-end': 'one-marker',
  'batches-may-grow': 'one-marker',
  'batches-resume': 'one-marker',
  'compares-loads': 'one-marker',
  'controls-reach-starting-child': 'one-marker',
  'gang-restarts-as-one': 'one-marker',
  'loads-have-notes': 'one-marker',
  'memory-grows': 'one-marker',
  'missing-program-fails-once': 'one-marker',
  'old-epochs-are-refused': 'one-marker',
  'reads-its-schedule': 'one-marker',
  'same-failure-is-fatal': 'one-marker',
  'skips-unchanged': 'one-marker',
  'tasks-wait-for-repair': 'one-marker',
  'no-unasked-backups': 'job-version-7',
  'query-may-fail': 'job-version-7',
  'repair-keeps-rows': 'job-version-7',
  'typed-failures': 'job-version-7',
  'attempt-waits': undefined,
  'backfill-is-checked': undefined,
  'backfill-is-planned': undefined,
  'call-cache': undefined,
  connections: 'one-plan',
  'exact-values': 'one-plan',
  'exports-together': 'one-plan',
  'long-batches': undefined,
  'loose-keys': 'one-plan',
  'lost-batches-are-left': 'one-plan',
  'new-nodes': 'one-plan',
  'odd-types': undefined,
  'output-warnings': 'one-plan',
  'paced-reports': 'one-plan',
  'query-batches': undefined,
  'rebuild-is-refused': undefined,
  'reruns-claim': undefined,
  'resync-is-answered': undefined,
  'resync-while-cancelled': undefined,
  'retries-claim': undefined,
  'shared-manifest': undefined,
  'sized-by-cluster': 'one-plan',
  'table-differences': undefined,
  'tasks-on-files': 'one-plan',
  trials: 'one-plan',
  'waits-for-attribute': undefined,
  'wants-are-withdrawn': undefined,
} as const satisfies Record<string, Version | undefined>;
type Patch = keyof typeof PATCHES;

/** Undefined in the oldest runs. Each workflow has its own instance of this module. */
let version: Version | undefined;

const isPatch = (change: string): change is Patch => change in PATCHES;
const isAtLeast = (wanted?: Version): boolean => !!wanted && !!version && VERSIONS.indexOf(version) >= VERSIONS.indexOf(wanted);
const firstPatched = (...markers: Version[]): Version | undefined => markers.find((marker) => patched(marker));

/** Whether this run has a change. That can record a marker, so ask for a patch only when the answer matters. */
export const has = (change: Version | Patch): boolean =>
  isPatch(change) ? isAtLeast(PATCHES[change]) || patched(change) : isAtLeast(change);

/** The releases before 0.4 refuse more. */
const EARLIER_TASKS_MAX = 100;

/**
 * Call this first. A new run always gets `one-plan`. The rest is for runs that workers of 0.4 and 0.5 have begun: they decline that marker during an
 * upgrade, and choose the oldest version that suits the document.
 */
export function decideVersion(document: unknown): void {
  // The document is not validated yet.
  const tasks = Object.values<JsonObject | null>(Object((document as JsonObject | null)?.tasks));
  const hasChecksOrTable = tasks.some((task) => task?.checks || (task?.output as JsonObject | null)?.table);
  const hasMirror = tasks.some((task) => (task?.output as JsonObject | null)?.schema);
  const hasCacheKey = tasks.some((task) => (task?.cache as JsonObject | null)?.by);
  const hasDbt = tasks.some((task) => (task?.run as JsonObject | null)?.dbt);
  if (
    patched('one-plan') ||
    (hasDbt && patched('dbt')) ||
    (tasks.length > EARLIER_TASKS_MAX && patched('many-tasks')) ||
    (hasMirror && patched('mirrors')) ||
    (hasCacheKey && patched('cache-keys'))
  )
    version = 'one-plan';
  else version = (hasChecksOrTable && firstPatched('job-version-7')) || firstPatched('quick-steps', 'one-marker');
}

/** The first four versions recorded their marker later, when planning began. */
export function readEarlyVersion(): void {
  version ??= firstPatched('fewer-reports', 'steps-take-turns', 'tasks-in-job', 'short-steps');
}

/** Each reset has a marker of its own, because a run may replay resets from before this change. */
export const plansAgainAfter = (resets: number): boolean => patched(`plan-again-after-reset${resets > 1 ? `-${resets}` : ''}`);

/** A `fuxiTask` gets the first three versions in its input, and records patches by itself. */
export type TaskVersion = Partial<Record<'shortSteps' | 'timersWait' | 'stepsTakeTurns', boolean>>;

export const taskVersion = (): TaskVersion => ({
  shortSteps: has('short-steps'),
  timersWait: has('tasks-in-job'),
  stepsTakeTurns: has('steps-take-turns'),
});

export function useTaskVersion({ shortSteps, timersWait, stepsTakeTurns }: TaskVersion): void {
  version = VERSIONS[[shortSteps, timersWait, stepsTakeTurns].lastIndexOf(true)];
}
