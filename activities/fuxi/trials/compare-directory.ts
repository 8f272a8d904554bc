/** Compares the files that a trial would publish with those of a directory or prefix. If they are tables, it prepares the comparison of their rows. */

import { posix } from 'node:path';
import { hasCode } from '../../../services/base/errors.ts';
import { findObjects, hiddenFileTest } from '../../../services/datasets/client.ts';
import type { TableFormat } from '../../../services/datasets/contract.ts';
import { isOssPath } from '../../../services/datasets/core/object-path.ts';
import { pathColumns } from '../../../services/datasets/core/path-columns.ts';
import { partName } from '../../../services/fuxi/contract.ts';
import { changesBy, type DiffSide } from '../../../services/fuxi/core/diff/diff-query.ts';
import type { TaskPublication } from '../../../services/fuxi/core/plan/planned-job.ts';
import type { OutputDiff } from '../../../services/fuxi/trials-contract.ts';
import { plainPath } from '../../../services/lineage/core/locations.ts';
import { publishedEtag } from '../../../services/oss/client.ts';
import { objectContentVersion } from '../../../services/oss/files-contract.ts';
import { escapeGlob, patternBelow, patternsOfNames } from '../../../services/pangu/client.ts';
import type { PanguClient } from '../../../services/pangu/contract.ts';
import { heartbeat } from '../../heartbeats.ts';
import { findInput } from '../inputs/find-input.ts';
import { tableInputOf } from '../inputs/find-tables.ts';
import { outputFiles } from '../inputs/output-files.ts';
import { treeFiles } from '../inputs/tree-files.ts';
import { markKeptObjects } from '../publish/publish-job.ts';
import type { FuxiServices } from '../services.ts';
import type { StoredTrial } from './stored-trial.ts';

export interface Comparison {
  diff: Pick<OutputDiff, 'name' | 'isNew' | 'files' | 'view'>;
  /** Absent if the output is no table. `sources` are those of the pipes that a side needs. */
  sides?: (DiffSide & { sources?: object[] })[];
  key?: string[] | undefined;
  note?: string;
}

interface ListedFile {
  name: string;
  path: string;
  size: number;
  version: string | undefined;
}

const EXAMPLES_MAX = 3;
/** With more patterns than this, the unchanged files are read too, which gives the same result. */
const PATTERNS_MAX = 200;

const isHidden = hiddenFileTest('**');
const hasRows = ({ name, size }: ListedFile): boolean => size > 0 && !isHidden(name);

async function publishedFiles({ pangu, ossFiles }: FuxiServices, location: string): Promise<ListedFile[]> {
  const found = isOssPath(location)
    ? (await findObjects(ossFiles, patternBelow(location))).map((object) => ({
        ...object,
        version: objectContentVersion(object).split(':')[0],
      }))
    : await pangu.glob(patternBelow(location));
  return found.map(({ path, size, version }) => ({ name: plainPath(path).slice(location.length + 1), path, size, version }));
}

export async function trialFiles(pangu: PanguClient, runId: string, publication: TaskPublication): Promise<ListedFile[]> {
  const { directory, isTree, ending = '' } = publication;
  if (isTree) return (await treeFiles(pangu, runId, publication)).map((file) => ({ ...file, version: file.content }));
  return (await outputFiles(pangu, runId, { ...publication, position: 0 })).map(({ instance, path, size, version }) => ({
    name: `${partName(instance)}${ending}`,
    path,
    size,
    version: isOssPath(directory) ? publishedEtag(version) : version,
  }));
}

/** The document of the diff's job must fit a payload, so it can't list each file. */
async function patternsOf(services: FuxiServices, files: readonly ListedFile[]): Promise<string[]> {
  const byDirectory = new Map<string, string[]>();
  for (const { dir, base } of files.map(({ path }) => posix.parse(path))) byDirectory.get(dir)?.push(base) ?? byDirectory.set(dir, [base]);
  const patterns: string[] = [];
  for (const [directory, names] of byDirectory) {
    const own = patternsOfNames(names);
    const isWhole = own.length > 1 && (await publishedFiles(services, plainPath(directory))).filter(hasRows).length === names.length;
    for (const pattern of isWhole ? ['*'] : own) patterns.push(`${escapeGlob(directory)}/${pattern}`);
  }
  return patterns;
}

/** CSV has no types, and is compared as text. */
async function sideOf(
  services: FuxiServices,
  location: string,
  patterns: readonly string[],
  from: string,
  known?: TableFormat,
): Promise<NonNullable<Comparison['sides']>[number]> {
  if (patterns.length === 0) return { columns: [] };
  const input = tableInputOf(
    await findInput(
      services,
      from,
      patterns.map((filePattern) => ({ filePattern })),
    ),
    'parquet',
  );
  const format = known ?? (await services.sql.formatOf(input));
  const options = format === 'csv' ? { header: true } : undefined;
  const reading = await services.sql.read({ ...input, format, options }, new Set(), () => heartbeat());
  // A destination such as /sales/day=2026-01-01 gives the trial's files the same column, once they are there.
  const ofLocation = pathColumns([`${location}/`]).map(({ name }) => name);
  const columns = reading.columns
    .filter(({ name, isOfPath }) => !(isOfPath && ofLocation.includes(name)))
    .map(({ name, type }) => ({ name, type: options ? 'VARCHAR' : type }));
  const table = options && { ...options, types: Object.fromEntries(columns.map(({ name, type }) => [name, type])) };
  return {
    columns,
    from,
    sources: patterns.map((filePattern) => ({
      filePattern: filePattern.replace(/^\//, `pangu://${services.pangu.cluster}/`),
      format,
      table,
    })),
  };
}

/** The files that a baseline would leave in the directory. Undefined if these are the published ones. */
async function baselineFiles(services: FuxiServices, location: string, baseline?: StoredTrial): Promise<ListedFile[] | undefined> {
  const publication = baseline?.publish.publications.find(({ directory }) => plainPath(directory) === location);
  if (!baseline || !publication || (await markKeptObjects(services, publication)).keptVersion !== undefined) return undefined;
  return trialFiles(services.pangu, baseline.publish.runId, publication);
}

/** @param baseline a trial whose files count in place of the published ones */
export async function compareDirectory(
  services: FuxiServices,
  { publish: { runId }, rows }: StoredTrial,
  publication: TaskPublication,
  baseline?: StoredTrial,
): Promise<Comparison> {
  const [name, { key, format }] = [plainPath(publication.directory), rows[publication.task]!];
  const published = await publishedFiles(services, name);
  const ofBaseline = await baselineFiles(services, name, baseline);
  const before = ofBaseline ?? published;
  const isKept = (await markKeptObjects(services, publication)).keptVersion !== undefined;
  const after = isKept ? published : await trialFiles(services.pangu, runId, publication);
  const [old, fresh] = [new Map(before.map((file) => [file.name, file.version])), new Map(after.map((file) => [file.name, file.version]))];
  const differs = (file: ListedFile): boolean => file.version === undefined || old.get(file.name) !== fresh.get(file.name);
  const found = {
    changed: after.filter((file) => old.has(file.name) && differs(file)),
    added: after.filter((file) => !old.has(file.name)),
    removed: before.filter((file) => !fresh.has(file.name)),
  };
  const files = changesBy((kind) => ({ count: found[kind].length, examples: found[kind].slice(0, EXAMPLES_MAX).map((file) => file.name) }));
  const diff = { name, isNew: before.length === 0, files };
  if (!format || publication.isTree) return { diff };
  const [oldRows, freshRows] = [before.filter(hasRows), after.filter(hasRows)];
  // What no job has written can have any names, in any number of directories.
  const differing = oldRows.length > 0 && oldRows.every(differs) ? undefined : await patternsOf(services, oldRows.filter(differs));
  const isAllRead = !differing || differing.length > PATTERNS_MAX;
  try {
    const all = ofBaseline ? await patternsOf(services, oldRows) : [patternBelow(name)];
    const oldFormat = ofBaseline && baseline?.rows[publication.task]?.format;
    const production = await sideOf(services, name, isAllRead ? all : differing, 'input', oldFormat);
    const patterns = await patternsOf(services, isAllRead ? freshRows : freshRows.filter(differs));
    // A task with a side input needs a main one.
    const tried = await sideOf(services, name, patterns, production.from ? 'trial' : 'input', format);
    return { diff, key, sides: [production, tried] };
  } catch (error) {
    if (!hasCode(error, 'InvalidJob', 'InputCorrupt')) throw error;
    return { diff, note: `the rows of ${name} are not compared: ${error.reason}` };
  }
}
