export { compareRecord } from './core/record/compare.ts';
export { type DependencyKind, keyOf, type Versions } from './core/record/dependency.ts';
export { versionsByKey, versionsByName } from './core/record/key-names.ts';
export { upgradeLineagePrograms } from './core/record/upgrade.ts';
