/** The first step of a rollout that names a source in place of a version: fetches and packs it, and registers that version. */

import { isCancellation, proxyActivities, setCurrentDetails, setHandler, upsertSearchAttributes } from '@temporalio/workflow';
import type { Activities } from '../../activities/index.ts';
import { withCodeBlocks } from '../../services/base/code-block.ts';
import { type Problem, schemaProblems } from '../../services/base/problems.ts';
import type { Rollout, RolloutProgress } from '../../services/dayu/contract.ts';
import { parseRollout } from '../../services/dayu/core/rollout.ts';
import { describeFetched, describeSource } from '../../services/fuxi/core/sources/describe-source.ts';
import { type Source, sourceSchema } from '../../services/fuxi/source-contract.ts';
import { isKeeperName } from '../../services/zhongkui/owners-contract.ts';
import { PLAN_OPTIONS } from '../fuxi/job-activities.ts';
import { refuseUpdates, withSource } from '../fuxi/with-source.ts';
import { invalidDocument } from '../invalid-document.ts';
import { rootCauseOf, rootFailureOf } from '../root-cause.ts';
import { DESCRIPTIONS, planQuery, progressQuery } from './messages.ts';
import { countRollout } from './metrics.ts';
import { SEARCH_ATTRIBUTE_KEYS } from './search-attributes.ts';

const { registerSource } = proxyActivities<Activities>(PLAN_OPTIONS);

const UPDATES = ['pause', 'resume', 'approve', 'abort', 'rollback'];
/** What the rollout shows until the source has told its version. */
const UNKNOWN_VERSION = 'unknown';

/** @returns the rollout of the registered version. Failures: InvalidRollout, and those of `withSource` and `registerSource`. */
export async function rolloutOfSource(document: Record<string, unknown>): Promise<Rollout> {
  const { source, rollout } = readRequest(document);
  const { application, version, user } = rollout;
  const progress: RolloutProgress = { application, version, phase: 'planning', wave: 0, waves: 0, nodes: {}, startedAtMs: Date.now() };
  setHandler(progressQuery, () => progress, { description: DESCRIPTIONS.progress });
  setHandler(planQuery, () => null, { description: DESCRIPTIONS.plan });
  refuseUpdates(UPDATES);
  upsertSearchAttributes([
    { key: SEARCH_ATTRIBUTE_KEYS.application, value: application },
    { key: SEARCH_ATTRIBUTE_KEYS.user, value: user },
    { key: SEARCH_ATTRIBUTE_KEYS.phase, value: 'planning' },
  ]);
  countRollout(application, 'failed', 0);
  let shownSource = describeSource(source);
  try {
    return await withSource({ kind: 'service', source, user }, async ({ fetched, content, output }) => {
      shownSource = describeFetched(fetched);
      const options = { summary: `register the version of ${application}` };
      return { ...rollout, version: await registerSource.executeWithOptions(options, [{ application, content, output }]) };
    });
  } catch (error) {
    const phase = isCancellation(error) ? 'aborted' : 'failed';
    progress.phase = phase;
    progress.reason = isCancellation(error) ? 'cancelled' : rootCauseOf(error).message;
    progress.finishedAtMs = Date.now();
    setCurrentDetails(withCodeBlocks(`**${application}**: ${phase}`, progress.reason, shownSource));
    upsertSearchAttributes([{ key: SEARCH_ATTRIBUTE_KEYS.phase, value: phase }]);
    countRollout(application, phase, 1);
    throw rootFailureOf(error);
  }
}

/** All fields are checked before anything is fetched. Failure: InvalidRollout. */
function readRequest({ source: given, version, ...fields }: Record<string, unknown>): { source: Source; rollout: Rollout } {
  const { data: source, error } = sourceSchema.safeParse(given);
  const parsed = parseRollout({ ...fields, version: UNKNOWN_VERSION });
  const problems: Problem[] = parsed.ok ? [] : parsed.problems;
  for (const { path, message } of error ? schemaProblems(error) : []) problems.push({ path: path ? `source.${path}` : 'source', message });
  if (version !== undefined) problems.push({ path: 'version', message: 'is that of dayu.json in the source; remove it' });
  if (fields.stop !== undefined) problems.push({ path: 'stop', message: 'needs the running "version" in place of a "source"' });
  if (parsed.ok && isKeeperName(parsed.rollout.application))
    problems.push({ path: 'application', message: 'is a database or a guest, which has no source' });
  if (!source || !parsed.ok || problems.length > 0) throw invalidDocument('InvalidRollout', problems);
  return { source, rollout: parsed.rollout };
}
