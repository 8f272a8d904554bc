export type { StoredVersions } from './core/record/dependency.ts';
export { withReleasedNames } from './core/record/released.ts';
