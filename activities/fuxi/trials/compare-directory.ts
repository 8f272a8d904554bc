/** Compares the files that a trial would publish with those of a directory or prefix. If they are tables, it prepares the comparison of their rows. */

import { posix } from 'node:path';
import { heartbeat } from '@temporalio/activity';
import { hasCode } from '../../../services/base/errors.ts';
import { findObjects } from '../../../services/datasets/client.ts';
import type { TableFormat } from '../../../services/datasets/contract.ts';
import { isOssPath } from '../../../services/datasets/core/object-path.ts';
import { FuxiError, partName } from '../../../services/fuxi/contract.ts';
import { changesBy, type DiffSide } from '../../../services/fuxi/core/diff/diff-query.ts';
import type { TaskPublication } from '../../../services/fuxi/core/plan/planned-job.ts';
import type { OutputDiff } from '../../../services/fuxi/trials-contract.ts';
import { plainPath } from '../../../services/lineage/core/locations.ts';
import { publishedEtag } from '../../../services/oss/client.ts';
import { objectContentVersion } from '../../../services/oss/files-contract.ts';
import { patternBelow } from '../../../services/pangu/client.ts';
import type { PanguClient } from '../../../services/pangu/contract.ts';
import { findInput } from '../inputs/find-input.ts';
import { tableInputOf } from '../inputs/find-tables.ts';
import { outputFiles } from '../inputs/output-files.ts';
import { treeFiles } from '../inputs/tree-files.ts';
import { markKeptObjects } from '../publish/publish-job.ts';
import type { FuxiServices } from '../services.ts';
import type { StoredTrial } from './stored-trial.ts';

export interface Comparison {
  diff: Pick<OutputDiff, 'name' | 'isNew' | 'files'>;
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
/** The document of the diff's job must fit a payload. A whole directory is one pattern. */
const PATTERNS_MAX = 2_000;

async function publishedFiles({ pangu, ossFiles }: FuxiServices, location: string): Promise<ListedFile[]> {
  const found = isOssPath(location)
    ? (await findObjects(ossFiles, patternBelow(location))).map((object) => ({
        ...object,
        version: objectContentVersion(object).split(':')[0],
      }))
    : await pangu.glob(patternBelow(location));
  return found.map(({ path, size, version }) => ({ name: plainPath(path).slice(location.length + 1), path, size, version }));
}

async function trialFiles(pangu: PanguClient, runId: string, publication: TaskPublication): Promise<ListedFile[]> {
  const { directory, isTree, ending = '' } = publication;
  if (isTree) return (await treeFiles(pangu, runId, publication)).map((file) => ({ ...file, version: file.content }));
  return (await outputFiles(pangu, runId, { ...publication, position: 0 })).map(({ instance, path, size, version }) => ({
    name: `${partName(instance)}${ending}`,
    path,
    size,
    version: isOssPath(directory) ? publishedEtag(version) : version,
  }));
}

const escapePattern = (path: string): string => patternBelow(path).slice(0, -'/**'.length);

async function patternsOf(services: FuxiServices, files: readonly ListedFile[]): Promise<string[]> {
  const patterns: string[] = [];
  for (const directory of new Set(files.map(({ path }) => posix.dirname(path)))) {
    const own = files.filter(({ path }) => posix.dirname(path) === directory);
    const all = (await publishedFiles(services, plainPath(directory))).filter(({ name, size }) => size > 0 && !name.includes('/'));
    patterns.push(...(own.length === all.length ? [`${escapePattern(directory)}/*`] : own.map(({ path }) => escapePattern(path))));
  }
  return patterns;
}

/** CSV has no types, and is compared as text. */
async function sideOf(
  services: FuxiServices,
  listed: readonly ListedFile[],
  from: string,
  known?: TableFormat,
): Promise<NonNullable<Comparison['sides']>[number]> {
  const files = listed.filter(({ name, size }) => size > 0 && !/(^|\/)[._]/.test(name));
  if (files.length === 0) return { columns: [] };
  const patterns = await patternsOf(services, files);
  if (patterns.length > PATTERNS_MAX) throw new FuxiError('InvalidJob', `more than ${PATTERNS_MAX} of its files differ, but not all`);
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
  const columns = reading.columns.map(({ name, type }) => ({ name, type: options ? 'VARCHAR' : type }));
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

export async function compareDirectory(
  services: FuxiServices,
  { publish: { runId }, rows }: StoredTrial,
  publication: TaskPublication,
): Promise<Comparison> {
  const [name, { key, format }] = [plainPath(publication.directory), rows[publication.task]!];
  const before = await publishedFiles(services, name);
  const isKept = (await markKeptObjects(services, publication)).keptVersion !== undefined;
  const after = isKept ? before : await trialFiles(services.pangu, runId, publication);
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
  try {
    const production = await sideOf(services, before.filter(differs), 'input');
    // A task with a side input needs a main one.
    return { diff, key, sides: [production, await sideOf(services, after.filter(differs), production.from ? 'trial' : 'input', format)] };
  } catch (error) {
    if (!hasCode(error, 'InvalidJob', 'InputCorrupt')) throw error;
    return { diff, note: `the rows of ${name} are not compared: ${error.reason}` };
  }
}
