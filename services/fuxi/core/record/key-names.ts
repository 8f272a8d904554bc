/**
 * The *names* of a record's keys, such as `the table orders` for `table:orders`. They are the input format of the digests of records, and the keys of
 * `programs` in lineage's replies. A stored digest can't be computed again without its input, so a name never changes. A new kind needs no name.
 */
import {
  DEPENDENCY_KINDS,
  type DependencyKey,
  type DependencyKind,
  dependencyOf,
  keyOf,
  type Versions,
  versionEntries,
} from './dependency.ts';

export type VersionsByName = Record<string, string>;

const NAMES = new Map<DependencyKey, string>([
  ['query:', 'its query'],
  ['run:', 'its "run"'],
  ['definition:', 'its definition'],
  ['forEach:', 'its "forEach"'],
  ['requirements:', 'its "requirements"'],
  ['package:', 'its package'],
  ['module:', 'its module'],
  ['archive:', 'its programs'],
  ['image:', 'its image'],
  ['imageDigest:', 'its image digest'],
  ['variables:', 'its date or parameters'],
  ['hour:', 'its hour'],
  ['files:', 'its files'],
  ['fileTimes:', 'its files or their modification times'],
  ['programFile:', 'a program file'],
  ['fileList:', 'the list of source and data files'],
  ['cursor:', 'its cursor'],
  ['pendingLoads:', 'the tables that its job loads'],
  ['engine:', "Feitian's SQL engine"],
  ['reader:', "Feitian's reader of workbooks and zip files"],
  ['format:python', "Feitian's format of Python tables"],
  ['format:numbers', "Feitian's format of numbers"],
]);
const KEYS = new Map([...NAMES].map(([key, name]) => [name, key]));

/** What stands before the id in a name. */
export type Prefixes = ReadonlyMap<DependencyKind, string>;

const TASK_PREFIXES: Prefixes = new Map([
  ['table', 'the table '],
  ['view', 'the definition of '],
  ['output', 'the output of '],
  ['tree', 'the files of '],
  ['lastRun', 'the last run of '],
]);

const REJECTED_SUFFIX = '.rejected';
const KINDS: ReadonlySet<string> = new Set(DEPENDENCY_KINDS);

const isKey = (name: string): name is DependencyKey => name.includes(':') && KINDS.has(name.slice(0, name.indexOf(':')));

function nameOfKey(key: DependencyKey): string {
  const { kind, id } = dependencyOf(key);
  if (kind === 'rejected') return id + REJECTED_SUFFIX;
  if (NAMES.has(key)) return NAMES.get(key)!;
  if (TASK_PREFIXES.has(kind)) return TASK_PREFIXES.get(kind) + id;
  return kind === 'pattern' || kind === 'programFile' ? id : key;
}

/** A key stays as it is. */
export function keyOfName(name: string, prefixes: Prefixes = TASK_PREFIXES): DependencyKey {
  if (isKey(name)) return name;
  if (KEYS.has(name)) return KEYS.get(name)!;
  for (const [kind, prefix] of prefixes) if (name.startsWith(prefix)) return keyOf(kind, name.slice(prefix.length));
  if (/^(\/|[a-z0-9]+:\/\/)/.test(name)) return keyOf('pattern', name);
  if (name.endsWith(REJECTED_SUFFIX)) return keyOf('rejected', name.slice(0, -REJECTED_SUFFIX.length));
  return keyOf('programFile', name);
}

/** Keeps the order of the entries, which digests depend on. */
export const versionsByName = (versions: Versions): VersionsByName =>
  Object.fromEntries(versionEntries(versions).map(([key, version]) => [nameOfKey(key), version]));

/** The inverse of `versionsByName`. */
export const versionsByKey = (versions: VersionsByName | Versions, prefixes: Prefixes = TASK_PREFIXES): Versions =>
  Object.fromEntries(Object.entries(versions).map(([name, version]) => [keyOfName(name, prefixes), version]));
