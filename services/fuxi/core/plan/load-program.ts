/**
 * Identifies the program behind a load: the task, those upstream of it, and the columns of their typed sources. Unlike the hashes for skipping, it is
 * the same for each date, and for any name of the job. ODPS decides with it whether a table takes the columns of the rows (follow-program.ts).
 */

import { textHash } from '../../../base/text-hash.ts';
import { keepsRows, type LoadProgram } from '../../tables-contract.ts';
import { isExtract, type Job, readsDatabase, type Task } from '../document/job.ts';
import { type JobOrigin, writtenProgramOf } from '../document/origin.ts';
import { isObject } from '../document/query-files.ts';
import { sourcesOf } from '../document/task-graph.ts';
import { STEP_TABLES_DIRECTORY } from '../job-master/pipelines.ts';
import { definitionOf } from '../reuse/task-definition.ts';
import type { PlannedTask } from './planned-job.ts';

type Plan = Pick<PlannedTask, 'programs' | 'sourceTypes'>;

/** Pipelines and outside schedulers have no placeholders. They write dates, and the directory of a run's steps, into the document. */
const OF_ONE_RUN = new RegExp(String.raw`${STEP_TABLES_DIRECTORY}/[\w.~/-]+/|\d{4}[-/]\d\d[-/]\d\d(T[\d:.]+)?`, 'g');

const NOT_WRITTEN = writtenProgramOf({});

const hashOf = (value: unknown): string => textHash(JSON.stringify(value, withSortedKeys).replace(OF_ONE_RUN, ''));

/**
 * @param job linked to its tables
 * @returns a function for the tasks whose plans are final. It hashes each task once, however many loads follow it.
 */
export function loadPrograms(written: JobOrigin['programs'], job: Job, planned: Record<string, Plan>): (task: string) => LoadProgram {
  const known = new Map<string, LoadProgram>();

  function programOf(name: string): LoadProgram {
    if (known.has(name)) return known.get(name)!;
    const task = job.tasks[name]!;
    const upstream = sourcesOf(task).map(programOf);
    const { programs = {}, sourceTypes } = planned[name]!;
    // The plan's hashes of the definition depend on the date. Those of files and packages don't.
    const definition = definitionOf(task, false);
    const files = Object.entries(programs).filter(([part]) => !Object.hasOwn(definition, part));
    const columns = Object.entries(sourceTypes?.tasks ?? {}).filter(([source]) => isExtract(job.tasks[source]!.program));
    const parts = [...(written[name] ?? NOT_WRITTEN), files, sourceTypes?.stored, columns.map(([, hash]) => hash)];
    const isTyped = declaresColumns(task, planned[name]!) && upstream.every((each) => each.isTyped);
    known.set(name, { hash: hashOf([parts, upstream.map(({ hash }) => hash)]), isTyped });
    return known.get(name)!;
  }

  return (name) => {
    const { hash, isTyped } = programOf(name);
    return { hash: hashOf([hash, job.parameters, keepsRows(job.tasks[name]!.load!)]), isTyped };
  };
}

/** Whether the task's columns follow from its program and from the types of its sources, whatever the rows are. */
function declaresColumns({ program, inputs }: Task, { sourceTypes }: Plan): boolean {
  if (program.kind !== 'sql') return readsDatabase(program);
  const hasTypedInputs = Object.values(inputs).every(
    (input) => input.kind === 'table' || (input.kind === 'files' && input.format.kind === 'parquet'),
  );
  return hasTypedInputs && sourceTypes !== undefined && !sourceTypes.isInferred;
}

const withSortedKeys = (_key: string, value: unknown): unknown =>
  isObject(value) ? Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1))) : value;
