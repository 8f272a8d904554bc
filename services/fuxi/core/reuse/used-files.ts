/**
 * The tasks of a job share one set of files. A node observes which of them a task has read (tubo/file-reads.ts), so that an edit of another file does
 * not make the task run again. Reports stay small, because they name files by their positions in the sorted list of all paths.
 */
import type { UsedFiles } from '../../batch-contract.ts';
import type { ProjectFile } from '../../project-contract.ts';
import { BUILD_FILE, TIME_QUERY } from './file-order.ts';

/** More ranges are merged, so that a report has about 1 KiB at most. That only adds files. */
const RANGES_MAX = 100;

export const SOURCE_FILE = /\.(py|sh|bash|[cm]?[jt]sx?|rb|p[lm]|awk|php|lua|R)$/;
export const DOCUMENTATION = /(^|\/)(README|CHANGELOG|LICENSE)[^/]*$|\.(md|rst)$/;

/** The order of the list that positions refer to. It is the same on every host. */
export const comparePaths = (a: string, b: string): number => (a < b ? -1 : a > b ? 1 : 0);

/** The union of several reports. Undefined means that any file may have been read. */
export function joinUsedFiles(reports: readonly (UsedFiles | undefined)[]): UsedFiles | undefined {
  const count = reports[0]?.count;
  if (count === undefined || reports.some((report) => report?.count !== count)) return undefined;
  let ranges = mergeRanges(
    reports.flatMap((report) => report!.ranges).sort(([a], [b]) => a - b),
    0,
  );
  for (let gap = 1; ranges.length > RANGES_MAX; gap *= 2) ranges = mergeRanges(ranges, gap);
  return { count, ranges };
}

function mergeRanges(sorted: UsedFiles['ranges'], gapMax: number): UsedFiles['ranges'] {
  const merged: UsedFiles['ranges'] = [];
  for (const [from, to] of sorted) {
    const last = merged.at(-1);
    if (last && from <= last[1] + gapMax) last[1] = Math.max(last[1], to);
    else merged.push([from, to]);
  }
  return merged;
}

/** A larger file is not searched by `traitsOf`. */
export const SEARCHED_BYTES_MAX = 256 * 1024;

export const DOCUMENT_FILE = /\.(json|ya?ml)$/;

export const isJobDocument = (path: string, text = ''): boolean =>
  DOCUMENT_FILE.test(path) && /\btasks["']?\s*:|^models: +[\w.{]/m.test(text);

/** By the conventions of pytest, Vitest and Jest. */
const TEST_FILE = /(^|\/)((tests?|__tests__)\/|(test_[^/]*|[^/]*_test|conftest)\.py$)|\.(test|spec)\.[cm]?[jt]sx?$/;

export const isTest = ({ path }: Pick<ProjectFile, 'path'>): boolean => TEST_FILE.test(path);

/** Projects have such files for people, and for other tasks. They concern only a task that has read one of the same kind. */
export type FileKind = 'notebook' | 'docs' | 'query' | 'job';

export function kindOf({ path, isData }: Pick<ProjectFile, 'path' | 'isData'>): FileKind | undefined {
  if (SOURCE_FILE.test(path)) return undefined;
  if (path.endsWith('.ipynb')) return 'notebook';
  if (DOCUMENTATION.test(path)) return 'docs';
  if (path.endsWith('.sql')) return 'query';
  return (DOCUMENT_FILE.test(path) && !isData) || path === 'feitian.yaml' ? 'job' : undefined;
}

/**
 * What can't be observed is taken from a file's name and text. A program whose files never say "hour" is taken not to read FEITIAN_HOUR, and none is
 * taken to depend on the size of source code, documentation, a query or a job document that it never opens.
 */
export function traitsOf(path: string, text: string | undefined): Pick<ProjectFile, 'mentionsHour' | 'isData' | 'comparesTimes'> {
  const isData = !(SOURCE_FILE.test(path) || DOCUMENTATION.test(path) || path.endsWith('.sql') || isJobDocument(path, text));
  const mentionsHour = text === undefined ? SOURCE_FILE.test(path) : /hour/i.test(text);
  const isScript = SOURCE_FILE.test(path) || text?.startsWith('#!') === true;
  const comparesTimes = BUILD_FILE.test(path) || (isScript && TIME_QUERY.test(text ?? ''));
  return { ...(mentionsHour && { mentionsHour }), ...(isData && { isData }), ...(comparesTimes && { comparesTimes }) };
}
