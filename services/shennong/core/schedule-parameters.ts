/** A schedule remembers its earlier parameters. That tells a run with a value that was corrected since from one that differs on purpose. */
import type { ScheduledParameters } from '../jobs-contract.ts';

type Parameters = ScheduledParameters['parameters'];

export const areSameParameters = (a: Parameters, b: Parameters): boolean =>
  Object.keys({ ...a, ...b }).every((name) => a[name] === b[name]);

/**
 * - `current`: the schedule has these parameters now.
 * - `superseded`: the schedule had them at the time of the run.
 * - `deliberate`: the schedule had others then, and has never had these.
 * - `unknown`: anything else, such as a run from before the schedule.
 */
export type ParameterOrigin = 'current' | 'superseded' | 'deliberate' | 'unknown';

/** @param timeline the oldest first. The first entry also stands for the time before it */
export function originOf(timeline: readonly ScheduledParameters[], parameters: Parameters, atMs: number): ParameterOrigin {
  const matches = (entry: ScheduledParameters | undefined): boolean =>
    entry !== undefined && areSameParameters(entry.parameters, parameters);
  const then = timeline.findLast(({ sinceMs }) => sinceMs <= atMs);
  if (matches(timeline.at(-1))) return 'current';
  if (matches(then ?? timeline[0])) return 'superseded';
  return then && !timeline.some(matches) ? 'deliberate' : 'unknown';
}
