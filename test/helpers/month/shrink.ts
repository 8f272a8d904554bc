import type { MonthEvent, Scenario } from './scenario.ts';

/** The scenario ends with the event that has failed. */
export interface Failure {
  scenario: Scenario;
  message: string;
}

type Play = (scenario: Scenario) => Promise<Failure | undefined>;

/** Removes events while the scenario still fails in the same kind of event. A replay takes seconds for each event, so short candidates come first. */
export async function shrink(failure: Failure, play: Play, untilMs: number): Promise<Failure> {
  let best = failure;
  const last = failure.scenario.events.at(-1)!;
  const events = () => best.scenario.events;
  async function attempt(fewer: MonthEvent[]): Promise<boolean> {
    const found = Date.now() < untilMs && fewer.length < events().length && (await play({ ...best.scenario, events: fewer }));
    if (!found || found.scenario.events.at(-1)!.kind !== last.kind) return false;
    best = found;
    return true;
  }

  const feeds = (job: number, fed: unknown): boolean =>
    typeof fed === 'number' && (job === fed || feeds(job, best.scenario.jobs[fed]!.reads));
  const related = events().filter(({ job }) => feeds(job, last.job));
  for (let count = 6; !(await attempt(related.slice(-count))) && count < related.length; ) count *= 2;

  for (let size = Math.ceil(events().length / 2); size > 0; size >>= 1)
    for (let at = 0; at + size < events().length; ) if (!(await attempt(events().toSpliced(at, size)))) at += size;
  return best;
}
