/**
 * Sums up the program behind a load: the task, those upstream of it, and the columns of their typed sources. The digest is the same for each date, and
 * for any name of the job. ODPS decides with it whether a table takes the columns of the rows (follow-program.ts).
 */

import { keepsRows } from '../../../base/output-mode.ts';
import { withSortedKeys } from '../../../base/sorted-keys.ts';
import { textHash } from '../../../base/text-hash.ts';
import type { LoadProgram } from '../../tables-contract.ts';
import { isExtract, type Job, type Task } from '../document/job.ts';
import { type JobOrigin, writtenProgramOf } from '../document/origin.ts';
import { sourcesOf } from '../document/task-graph.ts';
import { STEP_TABLES_DIRECTORY } from '../job-master/pipelines.ts';
import { readsDatabase } from '../kinds/program-facts.ts';
import type { PlannedTask } from '../plan/planned-job.ts';
import { definitionOf } from '../reuse/task-definition.ts';
import { dependsOnReads } from './compare.ts';
import { filterVersions, keyOf } from './dependency.ts';
import { versionsByName } from './key-names.ts';
import { counts } from './policies.ts';

type Plan = Pick<PlannedTask, 'programs' | 'sourceTypes'>;
type Origin = Pick<JobOrigin, 'programs' | 'mentionsDate' | 'stepFields'>;

const DATE = /\d{4}[-/]\d\d[-/]\d\d(T[\d:.]+)?/g;
/** Pipelines and outside schedulers have no placeholders. They write dates, and the directory of a run's steps, into the document. */
const OF_ONE_RUN = new RegExp(String.raw`${STEP_TABLES_DIRECTORY}/[\w.~/-]+/|${DATE.source}`, 'g');
/** Keeps a load's request small, also for a query with a calendar in it. */
const DATES_MAX = 100;

const NOT_WRITTEN = writtenProgramOf({});

const textOf = (value: unknown): string => JSON.stringify(value, withSortedKeys);
const hashWithoutDates = (value: unknown): string => textHash(textOf(value).replace(OF_ONE_RUN, ''));

interface TaskDigest {
  /** It leaves out the dates that are written in the document. */
  hash: string;
  /** Those dates, in their order. */
  dates: string[];
  /** Covers them, if there are any. */
  datesHash: string | undefined;
  isTyped: boolean;
}

/**
 * @param job linked to its tables
 * @param withFiles whether all files of the project count. A merge has those that were read instead (`readFilesHash`).
 * @returns a function for the tasks whose plans are final. It hashes each task once, however many loads follow it.
 */
export function loadPrograms(
  origin: Origin,
  job: Job,
  planned: Record<string, Plan>,
  { withFiles = true } = {},
): (task: string) => LoadProgram {
  const known = new Map<string, TaskDigest>();
  // The same text runs on each day, so a date in it is as much a part of the program as any other constant.
  const isTemplate = job.partOf === undefined && (origin.mentionsDate || origin.stepFields.schedule !== undefined);

  function digestOf(name: string): TaskDigest {
    if (known.has(name)) return known.get(name)!;
    const task = job.tasks[name]!;
    const upstream = sourcesOf(task).map(digestOf);
    const written = origin.programs[name] ?? NOT_WRITTEN;
    const dates = textOf(written).match(DATE) ?? [];
    const upstreamDates = upstream.flatMap(({ datesHash }) => datesHash ?? []);
    known.set(name, {
      hash: hashWithoutDates([[...written, ...plannedParts(job, task, planned[name]!, withFiles)], upstream.map(({ hash }) => hash)]),
      dates: [...new Set([...dates, ...upstream.flatMap((each) => each.dates)])].slice(0, DATES_MAX),
      datesHash: dates.length + upstreamDates.length > 0 ? textHash(textOf([dates, upstreamDates])) : undefined,
      isTyped: declaresColumns(task, planned[name]!) && upstream.every((each) => each.isTyped),
    });
    return known.get(name)!;
  }

  return (name) => {
    const { dates, datesHash, isTyped, ...digest } = digestOf(name);
    const hash = hashWithoutDates([digest.hash, job.parameters, keepsRows(job.tasks[name]!.load!)]);
    if (datesHash === undefined) return { hash, isTyped };
    return isTemplate ? { hash: textHash(hash + datesHash), releasedHash: hash, isTyped } : { hash, isTyped, dates };
  };
}

/** A date that has become the name of a column is a part of the program, whoever has written the document. */
export function withDatedColumns({ dates = [], ...program }: LoadProgram, columns: readonly { name: string }[]): LoadProgram {
  const named = dates.filter((date) => columns.some(({ name }) => name.includes(date)));
  return named.length === 0 ? program : { ...program, hash: textHash(textOf([program.hash, named])), releasedHash: program.hash };
}

/** The task's files, and the columns of its typed sources. */
function plannedParts(job: Job, task: Task, { programs = {}, sourceTypes }: Plan, withFiles: boolean): unknown[] {
  // The versions of the definition depend on the date of the run, so the digest has the document's text in their place.
  const definition = definitionOf(task, false);
  const counted = filterVersions(programs, ({ kind, id }) => counts('load', kind) && !(keyOf(kind, id) in definition));
  const files = filterVersions(counted, (dependency) => withFiles || !dependsOnReads(dependency));
  const columns = Object.entries(sourceTypes?.tasks ?? {}).filter(([source]) => isExtract(job.tasks[source]!.program));
  return [Object.entries(versionsByName(files)), sourceTypes?.stored, columns.map(([, hash]) => hash)];
}

/** Whether the task's columns follow from its program and from the types of its sources, whatever the rows are. */
function declaresColumns({ program, inputs }: Task, { sourceTypes }: Plan): boolean {
  if (program.kind !== 'sql') return readsDatabase(program);
  const hasTypedInputs = Object.values(inputs).every(
    (input) => input.kind === 'table' || (input.kind === 'files' && input.format.kind === 'parquet'),
  );
  return hasTypedInputs && sourceTypes !== undefined && !sourceTypes.isInferred;
}
