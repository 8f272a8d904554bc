/** Former names of the functions of key-names.ts, for the callers that still have them. */
import type { Versions } from './dependency.ts';
import { versionsByKey, versionsByName } from './key-names.ts';

export const readVersions = (stored: Versions = {}): Versions => versionsByKey(stored);
export const withReleasedNames = versionsByName;
