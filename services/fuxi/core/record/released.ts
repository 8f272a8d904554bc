/**
 * Releases up to 0.4 have stored each version under an English name. This is the only file that knows those names, and they never change. It reads them
 * from stored records and running workflows. It also gives them back for what must keep its value: hashes of whole records, and `lineage --json`.
 */
import type { CursorCode } from '../../cursors-contract.ts';
import {
  DEPENDENCY_KINDS,
  type DependencyKey,
  type DependencyKind,
  dependencyOf,
  keyOf,
  type StoredVersions,
  type Versions,
  versionEntries,
} from './dependency.ts';

/** Releases before 0.3 had one hash for all files of a task that has more than 50. */
export const ALL_FILES = keyOf('programFile');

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
  [ALL_FILES, 'a program file'],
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
type Prefixes = ReadonlyMap<DependencyKind, string>;

const TASK_PREFIXES: Prefixes = new Map([
  ['table', 'the table '],
  ['view', 'the definition of '],
  ['output', 'the output of '],
  ['tree', 'the files of '],
  ['lastRun', 'the last run of '],
]);

const CURSOR_PREFIXES: Prefixes = new Map([
  ['query', 'the query of '],
  ['run', 'the "run" of '],
  ['definition', 'the definition of '],
  ['forEach', 'the "forEach" of '],
  ['requirements', 'the "requirements" of '],
  ['package', 'the package of '],
  ['module', 'the module of '],
  ['archive', 'the programs of '],
  ['image', 'the image of '],
  ['imageDigest', 'the image digest of '],
  ['mergeKey', 'the "key" of '],
  ['mergePartition', 'the "partition" of '],
  ['view', 'the text of '],
]);

const REJECTED_SUFFIX = '.rejected';
const KINDS: ReadonlySet<string> = new Set(DEPENDENCY_KINDS);

const isKey = (name: string): name is DependencyKey => name.includes(':') && KINDS.has(name.slice(0, name.indexOf(':')));

/** During an upgrade, workers of two releases add to one plan, so a record can have both keys and names. */
export function readKey(name: string, prefixes: Prefixes = TASK_PREFIXES): DependencyKey {
  if (isKey(name)) return name;
  if (KEYS.has(name)) return KEYS.get(name)!;
  for (const [kind, prefix] of prefixes) if (name.startsWith(prefix)) return keyOf(kind, name.slice(prefix.length));
  if (/^(\/|[a-z0-9]+:\/\/)/.test(name)) return keyOf('pattern', name);
  if (name.endsWith(REJECTED_SUFFIX)) return keyOf('rejected', name.slice(0, -REJECTED_SUFFIX.length));
  return keyOf('programFile', name);
}

const readNames = (stored: StoredVersions, prefixes: Prefixes): Versions =>
  Object.fromEntries(Object.entries(stored).map(([name, version]) => [readKey(name, prefixes), version]));

export const readVersions = (stored: StoredVersions = {}): Versions => readNames(stored, TASK_PREFIXES);

export const readCursorVersions = ({ programs, files }: CursorCode): Versions => ({
  ...readNames(programs, CURSOR_PREFIXES),
  ...Object.fromEntries(Object.entries(files).map(([path, hash]) => [keyOf('programFile', path), hash])),
});

function releasedNameOf(key: DependencyKey): string {
  const { kind, id } = dependencyOf(key);
  if (kind === 'rejected') return id + REJECTED_SUFFIX;
  if (NAMES.has(key)) return NAMES.get(key)!;
  if (TASK_PREFIXES.has(kind)) return TASK_PREFIXES.get(kind) + id;
  return kind === 'pattern' || kind === 'programFile' ? id : key;
}

/** The record of a task as release 0.4 has it, in the same order. */
export const withReleasedNames = (stored: StoredVersions): Record<string, string> =>
  Object.fromEntries(versionEntries(readVersions(stored)).map(([key, version]) => [releasedNameOf(key), version]));
