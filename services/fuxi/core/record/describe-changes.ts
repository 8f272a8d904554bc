/** Makes sentences of changes. Nothing is stored or decided by these words. */

import { rejectedNameOf } from '../document/job.ts';
import { briefly } from '../job-master/warnings.ts';
import type { Change } from './compare.ts';
import { type DependencyKind, isProgramKind, type ProgramKind } from './dependency.ts';

const NAMED_MAX = 5;

const PROGRAM_NOUNS: Record<ProgramKind, string> = {
  query: 'query',
  run: '"run"',
  definition: 'definition',
  forEach: '"forEach"',
  requirements: '"requirements"',
  package: 'package',
  module: 'module',
  archive: 'programs',
  image: 'image',
  imageDigest: 'image digest',
  variables: 'date or parameters',
  hour: 'hour',
  files: 'files',
  fileTimes: 'files or their modification times',
  mergeKey: '"key"',
  mergePartition: '"partition"',
};

const OTHER_NAMES: Record<Exclude<DependencyKind, ProgramKind>, (change: Change) => string> = {
  programFile: nameOfFile,
  fileList: nameOfList,
  pattern: ({ id }) => id,
  table: ({ id }) => `the table ${id}`,
  view: ({ id }) => `the text of ${id}`,
  cursor: () => 'its cursor',
  pendingLoads: () => 'the tables that its job loads',
  target: ({ id }) => id,
  watched: () => 'its input',
  output: ({ id }) => `the output of ${id}`,
  tree: ({ id }) => `the files of ${id}`,
  rejected: ({ id }) => rejectedNameOf(id),
  lastRun: ({ id }) => `the last run of ${id}`,
  engine: () => "Feitian's SQL engine",
  reader: ({ id }) => `Feitian's reader of ${id || 'workbooks and zip files'}`,
  format: ({ id }) => `Feitian's format of ${id === 'python' ? 'Python tables' : id}`,
  task: ({ id }) => `task ${id}`,
  field: ({ id }) => id,
  upload: () => 'program files',
};

/** Such as `its query`, or `the table orders`. */
export function nameOf(change: Change): string {
  const { kind, id } = change;
  if (!isProgramKind(kind)) return OTHER_NAMES[kind](change);
  const noun = change.isOfMirror ? '"input" or "output"' : PROGRAM_NOUNS[kind];
  return id === '' ? `its ${noun}` : `the ${noun} of ${id}`;
}

/** Such as `its query, the table orders changed`. */
export function describeChanges(changes: readonly Change[]): string {
  const names = [...new Set(changes.map(nameOf))];
  const more = names.length > NAMED_MAX ? ` and ${names.length - NAMED_MAX} more` : '';
  return `${names.slice(0, NAMED_MAX).join(', ')}${more} changed`;
}

const ASPECTS = { size: 'size', mode: 'mode or link target', metadata: 'size, mode or link target' };

function nameOfFile({ id, aspect }: Change): string {
  const file = id || 'one of its files';
  return aspect ? `the ${ASPECTS[aspect]} of ${file}` : file;
}

function nameOfList({ added = [], removed = [] }: Change): string {
  const edits = [added.length > 0 && `adds ${briefly(added)}`, removed.length > 0 && `removes ${briefly(removed)}`].filter(Boolean);
  return `the list of its program files${edits.length > 0 ? ` (${edits.join('; ')})` : ''}`;
}
