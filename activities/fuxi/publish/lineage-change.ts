/** Builds the part of a publication that records its lineage. */

import { BUILDS_DIRECTORY } from '../../../services/ace/contract.ts';
import { isWithin } from '../../../services/base/is-within.ts';
import { memoize } from '../../../services/base/memoize.ts';
import { findFiles } from '../../../services/datasets/client.ts';
import { isStepTable } from '../../../services/fuxi/core/job-master/pipelines.ts';
import type { TaskOrigin } from '../../../services/fuxi/core/job-master/task-origins.ts';
import type { TaskPublication } from '../../../services/fuxi/core/plan/planned-job.ts';
import type { SharedFiles } from '../../../services/fuxi/core/plan/task-settings.ts';
import type { Versions } from '../../../services/fuxi/core/record/dependency.ts';
import type { InputVersions } from '../../../services/fuxi/inputs-contract.ts';
import { isTableSelection } from '../../../services/fuxi/inputs-contract.ts';
import { QUERIES_DIRECTORY } from '../../../services/fuxi/query-contract.ts';
import { isFetchOutput } from '../../../services/fuxi/source-contract.ts';
import type { WrittenDestination } from '../../../services/fuxi/tables-contract.ts';
import { recordedPartition } from '../../../services/fuxi/tables-contract.ts';
import type { ComparedLoad } from '../../../services/fuxi/writes-contract.ts';
import { hashFileList, packFileList } from '../../../services/lineage/client.ts';
import type { Output, Run } from '../../../services/lineage/contract.ts';
import { plainPath } from '../../../services/lineage/core/locations.ts';
import {
  distinctReads,
  type LineageChange,
  type PublishedOutput,
  type ReadInput,
  type StepFailure,
} from '../../../services/lineage/publish-contract.ts';
import { jobTableName } from '../../../services/odps/core/table-name.ts';
import type { PanguClient } from '../../../services/pangu/contract.ts';
import { readStored } from '../plan/store-plan.ts';
import { withUsedFiles } from '../record/observe-program.ts';
import { narrowOrigins } from './relation-origins.ts';

export interface JobLineage extends Pick<LineageChange, 'undoable' | 'expected' | 'mirrors'> {
  run: Run;
  startedAtMs?: number;
  /** Those of the job's tasks that run before it publishes. */
  tasks: Record<string, TaskOrigin>;
  shared?: SharedFiles;
  /** The loads into SQL tables. Without the `unchanged` ones, they are in the same order as the publication's tables. */
  loads: ComparedLoad[];
  /** The step tables that the job's pipeline has read. They count as inputs of all tasks, and don't change while its run is open. */
  valuesFrom?: string[];
}

export type ComparedPublication = TaskPublication & Pick<PublishedOutput, 'keptVersion'>;

/** Enough for about 500,000 input files, and a quarter of what one call can carry. Further inputs are recorded by their hash alone. */
const FILE_LISTS_LENGTH_MAX = 16 << 20;
/** SQL statements and the builds of apps run as jobs, whose outputs are temporary. */
const UNRECORDED_DIRECTORIES = [QUERIES_DIRECTORY, BUILDS_DIRECTORY];

type Written = Omit<PublishedOutput, 'programs' | 'inputs' | 'untracked'> &
  Pick<ComparedLoad, 'source'> &
  Pick<WrittenDestination, 'origin'>;

/** @param destinations of the loaded tables. @returns undefined if there is nothing to record */
export async function lineageChange(
  pangu: PanguClient,
  { run, startedAtMs, tasks, shared, loads, valuesFrom = [], undoable, expected, mirrors }: JobLineage,
  publications: readonly ComparedPublication[],
  destinations: readonly (WrittenDestination | undefined)[],
): Promise<LineageChange | undefined> {
  const written = [...writtenFiles(publications), ...writtenTables(loads, destinations), ...removedBatches(loads, destinations)];
  if (written.length === 0 && !undoable?.cursors.length && !mirrors) return undefined;
  const { inputs, fileLists } = await readInputs(pangu, tasks, valuesFrom);
  const programs = new Map<string, Versions>();
  for (const [name, { programs: hashes, used }] of Object.entries(tasks))
    if (hashes) programs.set(name, await withUsedFiles(pangu, shared, hashes, used));
  const madeFrom = nearestOutputs(tasks, written);
  const ofTasks = written.map(({ source, task, output, origin }) => {
    const taskAndAncestors = new Set([task]);
    for (const name of taskAndAncestors) for (const earlier of tasks[name]!.predecessors) taskAndAncestors.add(earlier);
    const reads = [...taskAndAncestors].flatMap((name) =>
      inputs.get(name)!.map((read) => (source && name === task ? { ...read, source: { pattern: source } } : read)),
    );
    const ofTask = { inputs: distinctReads(reads), madeFrom: madeFrom(task) };
    return { task, output, parents: origin?.parents, tasks: taskAndAncestors, origin: ofTask };
  });
  const origins = narrowOrigins(ofTasks, (task) => inputs.get(task)!);
  const outputs = written.map(({ source: _, origin, ...output }, i): PublishedOutput => {
    const names = ofTasks[i]!.tasks;
    return {
      ...output,
      madeFrom: origins[i]!.madeFrom,
      description: origin?.description ?? tasks[output.task]!.description,
      programs: Object.fromEntries([...programs].filter(([name]) => names.has(name))),
      inputs: origins[i]!.inputs.filter(({ isOnlyChecked }) => !isOnlyChecked),
      untracked: [...names].flatMap((name) => (tasks[name]!.untracked ? [`task ${name}: ${tasks[name]!.untracked}`] : [])),
    };
  });
  return {
    ...sanitizeForPostgres({ run, startedAtMs, outputs, reads: distinctReads([...inputs.values()].flat()) }),
    fileLists,
    undoable,
    expected,
    mirrors,
  };
}

/** For a task: the outputs of its job that it reads, directly or through tasks that publish nothing. */
function nearestOutputs(tasks: JobLineage['tasks'], written: readonly Written[]): (task: string) => Output[] {
  const byTask = new Map<string, Written[]>();
  for (const each of written)
    if (!each.isRemoved && !isStepTable(each.output.location)) byTask.get(each.task)?.push(each) ?? byTask.set(each.task, [each]);
  const nearest: (task: string) => Output[] = memoize((task) => {
    const { sources = [], copies = [] } = tasks[task]!;
    const isRead = ({ source, origin, output }: Written): boolean =>
      !(source ?? origin) || copies.some((copy) => jobTableName(copy) === output.location);
    return [
      ...new Set(
        sources.flatMap(
          (name) =>
            byTask
              .get(name)
              ?.filter(isRead)
              .map(({ output }) => output) ?? nearest(name),
        ),
      ),
    ];
  });
  return nearest;
}

/** The change for a step of a pipeline that publishes nothing. */
export async function readsChange(
  pangu: PanguClient,
  { run, startedAtMs, tasks }: Omit<JobLineage, 'loads'>,
  failure: StepFailure | undefined,
): Promise<LineageChange> {
  const { inputs, fileLists } = await readInputs(pangu, tasks, []);
  return {
    ...sanitizeForPostgres({ run, startedAtMs, outputs: [], reads: distinctReads([...inputs.values()].flat()), failure }),
    fileLists,
  };
}

/** Postgres can store neither NUL nor unpaired surrogates, which parameters may have. */
const sanitizeForPostgres = <Value>(value: Value): Value =>
  JSON.parse(JSON.stringify(value), (_, each) => (typeof each === 'string' ? String(Buffer.from(each.replaceAll('\0', ''))) : each));

export const writtenFiles = (publications: readonly ComparedPublication[]): Written[] =>
  publications
    .map(({ task, directory, winners, ending = '', isTree, keptVersion }) => ({
      keptVersion,
      task,
      mode: 'replace' as const,
      output: { location: plainPath(directory) },
      names: { parts: winners.instances, ending, isTree },
    }))
    .filter(({ output }) => !UNRECORDED_DIRECTORIES.some((directory) => isWithin(output.location, directory)))
    .filter(({ output }) => !isFetchOutput(output.location));

export function writtenTables(loads: readonly ComparedLoad[], destinations: readonly (WrittenDestination | undefined)[]): Written[] {
  const remaining = [...destinations];
  return loads.flatMap(({ unchanged, ...load }): Written[] => {
    if (unchanged) return [{ ...load, output: unchanged.output, keptVersion: unchanged.version }];
    const destination = remaining.shift();
    if (!destination) return [];
    const { table: location, origin } = destination;
    return [{ ...load, output: { location, partition: recordedPartition(destination) }, ...(origin && { origin }) }];
  });
}

/** With `keptVersion`, a master of an older version refuses the publication instead of keeping their rows. */
function removedBatches(loads: readonly ComparedLoad[], destinations: readonly (WrittenDestination | undefined)[]): Written[] {
  const changed = loads.filter(({ unchanged }) => !unchanged);
  return destinations.flatMap(
    (destination, i) =>
      destination?.supersedes?.map(
        (batch): Written => ({
          task: changed[i]!.task,
          output: { location: destination.table, partition: recordedPartition({ ...destination, batch }) },
          keptVersion: hashFileList([]),
          isRemoved: true,
        }),
      ) ?? [],
  );
}

async function readInputs(
  pangu: PanguClient,
  tasks: JobLineage['tasks'],
  valuesFrom: readonly string[],
): Promise<{ inputs: Map<string, ReadInput[]> } & Pick<LineageChange, 'fileLists'>> {
  const fileLists: LineageChange['fileLists'] = {};
  let length = 0;
  const summarize = ({ source, files, ...more }: InputVersions): ReadInput => {
    const version = hashFileList(files);
    const packed = Object.hasOwn(fileLists, version) ? undefined : packFileList(files);
    if (packed !== undefined && length + packed.length <= FILE_LISTS_LENGTH_MAX) {
      fileLists[version] = packed;
      length += packed.length;
    }
    const unversioned = files.find(([, each]) => each === null)?.[0];
    // The first entry of a table is for its columns.
    return {
      source,
      ...more,
      files: Math.max(0, files.length - (isTableSelection(source) ? 1 : 0)),
      version,
      ...(unversioned && { unversioned }),
    };
  };
  const shared: ReadInput[] = [];
  for (const pattern of valuesFrom) {
    const files = await findFiles(pangu, pattern);
    shared.push(summarize({ source: { pattern }, files: files.map(({ path, version }) => [path, version ?? null]) }));
  }
  const inputs = new Map<string, ReadInput[]>();
  for (const [name, task] of Object.entries(tasks))
    inputs.set(name, (await readStored<InputVersions[]>(pangu, task.inputs ?? [])).map(summarize).concat(shared));
  return { inputs, fileLists };
}
