/** The record of a document as it is written, which says what an edit has changed. Its name and its user are no part of it. */
import { withSortedKeys } from '../../../base/sorted-keys.ts';
import { DEFAULT_GROUP } from '../../groups-contract.ts';
import { withoutOrder } from '../reuse/file-order.ts';
import type { JsonObject } from '../schedule/job-dates.ts';
import { type Change, compareRecord } from './compare.ts';
import { keyOf, type Versions } from './dependency.ts';

/** Another checkout of the same files may have other modification times, which are in the names of its uploads. */
const versionOf = (value: unknown): string | undefined =>
  value === undefined ? undefined : withoutOrder(JSON.stringify(value, withSortedKeys));

function documentVersions({ name: _name, user: _user, tasks, programs, quotaGroup = DEFAULT_GROUP, ...fields }: JsonObject): Versions {
  return Object.fromEntries([
    ...Object.entries(tasks ?? {}).map(([name, task]) => [keyOf('task', name), versionOf(task)]),
    ...Object.entries({ ...fields, quotaGroup }).map(([name, value]) => [keyOf('field', name), versionOf(value)]),
    [keyOf('upload'), versionOf(programs)],
  ]);
}

export const documentChanges = (before: JsonObject, after: JsonObject): Change[] =>
  compareRecord('plan', documentVersions(before), { versions: documentVersions(after) });
