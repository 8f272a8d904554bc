/** Reads and writes the indexes of a job's kept outputs (core/reuse/kept-outputs.ts). */

import { ignoreCodes, tryOr } from '../../../services/base/errors.ts';
import type { Job } from '../../../services/fuxi/core/document/job.ts';
import { upgradeKeptIndex } from '../../../services/fuxi/core/record/upgrade.ts';
import type { CacheScope } from '../../../services/fuxi/core/reuse/call-cache.ts';
import { type KeptIndex, type KeptScope, type KeptTask, keptDirectoryOf } from '../../../services/fuxi/core/reuse/kept-outputs.ts';
import { isFresh } from '../../../services/fuxi/core/reuse/skipping.ts';
import type { PanguClient } from '../../../services/pangu/contract.ts';
import { hashOf } from '../hash.ts';
import type { FuxiServices } from '../services.ts';

/**
 * A run looks at the last run for its hour, for its day, and for any date, in this order. So a backfill finds its own day, and a task that does not depend
 * on the date finds yesterday's output. Runs with equal parameters come first.
 * Users have separate indexes, because they may have different rights.
 */
export function keptScopeOf(job: Job): KeptScope {
  const { user, date, parameters = {} } = job;
  const directory = keptDirectoryOf(job);
  const periods = date === undefined ? [] : [date.slice(0, 13), date.slice(0, 10)];
  const scopes = [...[parameters, {}].flatMap((values) => periods.map((period) => [period, values])), []];
  return { directory, indexes: [...new Set(scopes.map((scope) => `${directory}/${hashOf([user, scope])}.json`))] };
}

/** A trial must not take the saved work of production with it. */
const savingPrefixOf = (job: Job): string => `${keptDirectoryOf(job)}/saved-${hashOf([job.user, job.trial])}`;

/** @param fresh what the user has asked to run anew. A run that Feitian starts again has no reason to pay again. */
export function cacheScopeOf(job: Job, fresh: Job['fresh'], productionUser?: string): CacheScope | undefined {
  const keyed = job.order.filter((name) => job.tasks[name]!.cacheKey);
  if (keyed.length === 0) return undefined;
  const asked = { tasks: job.tasks, fresh: fresh ?? [] };
  return {
    user: job.user,
    trial: job.trial && { productionUser },
    fresh: keyed.filter((name) => isFresh(asked, name)),
    continues: job.retryOf,
  };
}

/** A trial also reads the indexes of the user for whom production runs. It writes none. */
export async function findKeptScope(
  { otherRuns }: Pick<FuxiServices, 'otherRuns'>,
  job: Job,
  { fresh, continues }: { fresh: Job['fresh']; continues: string | undefined },
): Promise<KeptScope> {
  const user = job.trial && (await otherRuns?.lastSuccessOf(job))?.user;
  const own = { ...keptScopeOf(job), saving: { prefix: savingPrefixOf(job), continues }, cache: cacheScopeOf(job, fresh, user) };
  return user && user !== job.user ? { ...own, indexes: [...keptScopeOf({ ...job, user }).indexes, ...own.indexes] } : own;
}

export const readIndexes = (pangu: PanguClient, { indexes }: KeptScope): Promise<KeptIndex[]> =>
  Promise.all(indexes.map((path) => readIndex(pangu, path)));

/** An index that can't be read is empty, which only makes tasks run. */
async function readIndex(pangu: PanguClient, path: string): Promise<KeptIndex> {
  const bytes = await pangu.readFile(path).catch(ignoreCodes('ENOENT', 'ENOTDIR', 'ENAMETOOLONG', 'EIO'));
  return bytes ? tryOr(() => upgradeKeptIndex(JSON.parse(bytes.toString())), {}) : {};
}

export const keptRunsOf = (indexes: readonly KeptIndex[], task: string): KeptTask[] =>
  indexes.flatMap((index) => (Object.hasOwn(index, task) ? [index[task]!] : []));

/** Replaces the entries of these tasks. If two runs do so at once, the entries of one are lost, which only makes tasks run. */
export async function updateIndexes(pangu: PanguClient, { indexes }: KeptScope, tasks: KeptIndex): Promise<void> {
  const update = async (path: string): Promise<unknown> => {
    const index = await readIndex(pangu, path);
    const text = JSON.stringify({ ...index, ...tasks });
    return text === JSON.stringify(index)
      ? pangu.utimes(path, { modifiedAtMs: Date.now() })
      : pangu.writeFile(path, text, { parents: true });
  };
  await Promise.all(indexes.map(update));
}
