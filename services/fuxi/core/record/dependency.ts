/**
 * The record of a task's run says what its result was made from: a version for each *dependency*. A dependency has a kind, and an id if a record can
 * have several of that kind. docs/design/record.md has the design.
 */

/** What a task runs. In the record of a cursor, which spans several tasks, the id is the name of the task. */
export const PROGRAM_KINDS = [
  'query',
  'run',
  'definition',
  'forEach',
  'requirements',
  'package',
  'module',
  'archive',
  'image',
  'imageDigest',
  'variables',
  'hour',
  'files',
  'fileTimes',
  'mergeKey',
  'mergePartition',
] as const;
export type ProgramKind = (typeof PROGRAM_KINDS)[number];

export const DEPENDENCY_KINDS = [
  ...PROGRAM_KINDS,
  // The files that were sent with the job, one by one.
  ...(['programFile', 'fileList'] as const),
  // Stored data.
  ...(['pattern', 'table', 'view', 'cursor', 'pendingLoads', 'target', 'watched'] as const),
  // Earlier tasks of the same job.
  ...(['output', 'tree', 'rejected', 'lastRun'] as const),
  // Feitian itself.
  ...(['engine', 'reader', 'format'] as const),
  // The document as it is written.
  ...(['task', 'field', 'upload'] as const),
] as const;
export type DependencyKind = (typeof DEPENDENCY_KINDS)[number];

export interface Dependency {
  kind: DependencyKind;
  /** Empty if the kind says it all. */
  id: string;
}

export type DependencyKey = `${DependencyKind}:${string}`;

/** A record. Its versions are hashes, which are only compared. */
export type Versions = { [Key in DependencyKey]?: string };

export const keyOf = (kind: DependencyKind, id = ''): DependencyKey => `${kind}:${id}`;

export function dependencyOf(key: DependencyKey): Dependency {
  const colon = key.indexOf(':');
  return { kind: key.slice(0, colon) as DependencyKind, id: key.slice(colon + 1) };
}

export const isProgramKind = (kind: DependencyKind): kind is ProgramKind => (PROGRAM_KINDS as readonly string[]).includes(kind);

export const versionEntries = (versions: Versions): [DependencyKey, string][] => Object.entries(versions) as [DependencyKey, string][];

export const filterVersions = (versions: Versions, keeps: (dependency: Dependency) => boolean): Versions =>
  Object.fromEntries(versionEntries(versions).filter(([key]) => keeps(dependencyOf(key))));

/** Returns a test for whether a dependency, or a change of one, has one of these keys. */
export const isAmong =
  (keys: readonly DependencyKey[]) =>
  ({ kind, id }: Dependency): boolean =>
    keys.includes(keyOf(kind, id));
