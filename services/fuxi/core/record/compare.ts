/** The one comparison of a record with the present. It says which dependencies have changed; describe-changes.ts makes sentences of them. */
import { checkoutIdIn, isSameCheckout } from '../reuse/file-order.ts';
import { type Dependency, type DependencyKey, type DependencyKind, dependencyOf, keyOf, type Versions } from './dependency.ts';
import { counts, type Question } from './policies.ts';

/** A `programFile` without an id, and a `fileList` without `added`, are changes whose files the record can't name. */
export interface Change extends Dependency {
  /** For a `programFile`: what has changed, if not its content. `metadata` stands for any of the others. */
  aspect?: 'size' | 'mode' | 'metadata';
  /** For the `fileList`. */
  added?: string[];
  removed?: string[];
  /** For `run`, which has a mirror's program too. */
  isOfMirror?: true;
}

/** The files that a task would get now. `recorded` is the version of `files` in a record, which says which of them that run has read. */
export interface PresentFiles {
  changedSince(recorded: string): Change[];
  mayReadHour(recorded: string | undefined): boolean;
  mayCompareTimes(recorded: string | undefined): boolean;
}

export interface Present {
  versions: Versions;
  /** Needed if `versions` has `files`. */
  files?: PresentFiles;
  isMirror?: boolean | undefined;
}

export const FILES = keyOf('files');
export const FILE_TIMES = keyOf('fileTimes');
export const HOUR = keyOf('hour');
/** Begins the version of `fileTimes` if the task compares times whatever it reads. */
export const ALWAYS = 'always ';
/** These stand for files that are not listed. */
export const BUNDLES = (['package', 'image', 'module', 'archive'] as const).map((kind) => keyOf(kind));

const BY_READS: readonly DependencyKind[] = ['files', 'fileTimes', 'hour', 'programFile', 'fileList'];

/** Whether it depends on the files that a run has read if this is a change. A hash of such a version would say too little. */
export const dependsOnReads = ({ kind }: Dependency): boolean => BY_READS.includes(kind);

export function compareRecord(question: Question, recorded: Versions, present: Present): Change[] {
  // Not a merged object, which is slow for the file lists of lineage.
  const removed = Object.keys(recorded).filter((key) => !(key in present.versions));
  const keys = [...Object.keys(present.versions), ...removed] as DependencyKey[];
  const changed = keys.filter((key) => hasOtherVersion(key, recorded, present.versions)).map(dependencyOf);
  const marked = changed.map((change): Change => (present.isMirror && change.kind === 'run' ? { ...change, isOfMirror: true } : change));
  return [...marked, ...changesOfReads(recorded, present)].filter(({ kind }) => counts(question, kind));
}

function hasOtherVersion(key: DependencyKey, recorded: Versions, present: Versions): boolean {
  const before = recorded[key];
  const now = present[key];
  if (before === now || key === FILES || key === FILE_TIMES || key === HOUR) return false;
  switch (dependencyOf(key).kind) {
    case 'programFile':
      // A record has only the files that were read.
      return before !== undefined;
    case 'table':
    case 'watched':
      return !shareHash(before, now);
    default:
      return true;
  }
}

/** Earlier releases have recorded a hash of a SQL table's paths, which a compaction changes. So a table has that hash, and one of its rows' version. */
export const eitherVersion = (ofPaths: string, ofRows: string): string => (ofPaths === ofRows ? ofPaths : `${ofPaths}|${ofRows}`);
export const versionOfPaths = (version: string): string => version.split('|', 1)[0]!;

const shareHash = (a = '', b = ''): boolean => a.split('|').some((hash, i) => hash !== '' && hash === b.split('|')[i]);

/** The files that the recorded run has read, their times, and its hour, as far as they have changed. */
function changesOfReads(recorded: Versions, { versions, files }: Present): Change[] {
  const changes = changedFiles(recorded[FILES], versions[FILES], files);
  // An edit says more than the time that it has changed.
  const isEdited = changes.length > 0 || BUNDLES.some((key) => recorded[key] !== versions[key]);
  const hasOtherTimes = !isSameCheckout(checkoutIdIn(recorded[FILE_TIMES]), checkoutIdIn(versions[FILE_TIMES]));
  if (!isEdited && hasOtherTimes && (alwaysComparesTimes(versions) || mayHaveComparedTimes(recorded, files)))
    changes.push(dependencyOf(FILE_TIMES));
  if (recorded[HOUR] !== versions[HOUR] && (files?.mayReadHour(recorded[FILES]) ?? true)) changes.push(dependencyOf(HOUR));
  return changes;
}

function changedFiles(before: string | undefined, now: string | undefined, files: PresentFiles | undefined): Change[] {
  if (before === now) return [];
  if (before === undefined || now === undefined || !files) return [dependencyOf(FILES)];
  return files.changedSince(before);
}

export const alwaysComparesTimes = (versions: Versions): boolean => versions[FILE_TIMES]?.startsWith(ALWAYS) === true;

export const mayHaveComparedTimes = (recorded: Versions, files: PresentFiles | undefined): boolean =>
  alwaysComparesTimes(recorded) || (files?.mayCompareTimes(recorded[FILES]) ?? true);
