import { mapInParallel } from '../../../services/base/in-parallel.ts';
import type { JsonObject } from '../../../services/fuxi/core/schedule/job-dates.ts';
import { watchedDays } from '../../../services/fuxi/core/schedule/watched-inputs.ts';
import { watchProblem } from '../../../services/repair/core/watch-problem.ts';
import type { Sources } from './sources.ts';

/** Why a document can't run by its `schedule.onChange`, on the days that it would watch now. */
export async function findWatchProblem({ jobAt }: Pick<Sources, 'jobAt'>, document: JsonObject): Promise<string | undefined> {
  return watchProblem(document, await mapInParallel(watchedDays(document, Date.now()), 1, (day) => jobAt(document, day)));
}
