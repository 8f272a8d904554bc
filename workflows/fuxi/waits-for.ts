/**
 * Keeps the search attribute `FeitianWaitsFor` equal to what the job waits for. FuxiMaster, Tubo and the activity `checkAfter` signal a wait only
 * after some seconds, so the job needs no timer, and one that does not wait records nothing.
 */
import { patched, upsertSearchAttributes, workflowInfo } from '@temporalio/workflow';
import type { WaitKind } from '../../services/fuxi/progress-contract.ts';
import { SEARCH_ATTRIBUTE_KEYS } from './search-attributes.ts';

/** Each update is an event of the history. After so many waits, the attribute stays absent, and only the queries report the next ones. */
const WAITS_MAX = 100;

/** Each workflow has its own instance of this module. */
let waits = 0;

export function publishWaitKind(kind: WaitKind | undefined): void {
  const key = SEARCH_ATTRIBUTE_KEYS.waitsFor;
  // A run can also start with the attribute, if the Web UI has copied it from another run.
  const published = workflowInfo().typedSearchAttributes.get(key);
  if (kind === published) return;
  const value = waits < WAITS_MAX ? kind : undefined;
  // A worker declines the patch if the namespace lacks the attribute, because Temporal would refuse the workflow task again and again.
  if (value === published || !patched('waits-for-attribute')) return;
  if (value !== undefined) waits++;
  upsertSearchAttributes([{ key, value: value ?? null }]);
}
