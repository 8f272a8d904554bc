/**
 * Which kinds of dependencies count for which question. All features compare records in the same way (compare.ts), and differ only in this table.
 * The manual's table is generated from it.
 */
import type { DependencyKind } from './dependency.ts';

export const QUESTIONS = ['skip', 'savedWork', 'retry', 'freshness', 'cursor', 'load', 'trial', 'onChange', 'plan'] as const;
export type Question = (typeof QUESTIONS)[number];

/** These take over work that is already done, so all that the work has seen counts. */
const REUSE = ['skip', 'savedWork', 'retry'] as const;

export const POLICIES: Readonly<Record<DependencyKind, readonly Question[]>> = {
  query: [...REUSE, 'freshness', 'cursor', 'load'],
  run: [...REUSE, 'freshness', 'cursor', 'load'],
  definition: [...REUSE, 'freshness', 'cursor'],
  forEach: [...REUSE, 'freshness', 'cursor'],
  requirements: [...REUSE, 'freshness', 'cursor', 'load'],
  package: [...REUSE, 'freshness', 'cursor', 'load'],
  module: [...REUSE, 'freshness', 'cursor', 'load'],
  archive: [...REUSE, 'freshness', 'cursor', 'load'],
  image: [...REUSE, 'freshness', 'cursor', 'load'],
  // A check of freshness asks no registry.
  imageDigest: [...REUSE, 'cursor'],
  // If the date counted, no scheduled function could have a cursor.
  variables: [...REUSE, 'freshness'],
  hour: [...REUSE, 'freshness'],
  files: [...REUSE, 'freshness', 'load'],
  fileTimes: [...REUSE, 'freshness', 'load'],
  // The rows behind a cursor come from many runs, so it has each file that any of them has read. So have the records of releases before 0.3.
  programFile: [...REUSE, 'freshness', 'cursor', 'load'],
  fileList: [...REUSE, 'freshness', 'cursor', 'load'],
  // For the other questions, these are a part of the definition.
  mergeKey: ['cursor'],
  mergePartition: ['cursor'],

  pattern: [...REUSE, 'freshness', 'trial'],
  table: [...REUSE, 'freshness', 'trial'],
  view: [...REUSE, 'freshness', 'trial', 'cursor'],
  cursor: ['retry', 'trial'],
  pendingLoads: [...REUSE, 'trial'],
  target: ['freshness', 'trial'],
  watched: ['onChange'],

  output: REUSE,
  tree: REUSE,
  rejected: REUSE,
  lastRun: REUSE,

  // An upgrade makes nothing stale, since that would start repairs of all past periods.
  engine: [...REUSE, 'cursor', 'trial'],
  reader: [...REUSE, 'trial'],
  format: ['skip', 'savedWork'],

  task: ['plan'],
  field: ['plan'],
  upload: ['plan'],
};

export const counts = (question: Question, kind: DependencyKind): boolean => POLICIES[kind].includes(question);
