/**
 * Hidden files are excluded from input, as in Hadoop and Spark. These and other tools write non-data files next to the data: `_SUCCESS`, checksums
 * such as `.part-00000.crc`, macOS's `._x` and `.DS_Store`, or `_temporary/…` of an unfinished job.
 */
import { globMatcher } from '../../pangu/client.ts';

/** A name such as `_year=2024` is a partition, and not hidden. Hadoop appends `._COPYING_` to a file that it is still copying, and Excel locks with `~$x.xlsx`. */
const isHiddenName = (name: string): boolean =>
  name.startsWith('.') || (name.startsWith('_') && !name.includes('=')) || name.endsWith('._COPYING_') || /^~\$.*\.xls[xm]$/.test(name);

/** Matches a pattern segment that starts like a hidden name, also inside braces. */
const HIDDEN_SEGMENT = /(?:^|[{,])\\?[._]|\._COPYING_$/;

/** @returns a test for whether a matched file or one of its directories is hidden. Names that the pattern spells out don't count as hidden. */
export function hiddenFileTest(pattern: string): (path: string) => boolean {
  const named = pattern
    .split('/')
    .filter((part) => HIDDEN_SEGMENT.test(part))
    .map(matcherOfName);
  return (path) => path.split('/').some((name) => isHiddenName(name) && !named.some((isNamed) => isNamed(name)));
}

/** The markers and checksums of Hadoop, Spark, macOS and Git, which nobody misses. */
const BY_PRODUCT = /\/(_SUCCESS|_(common_)?metadata|\.DS_Store|\.(git)?keep|\.gitignore|\._[^/]*|\.[^/]*\.crc|~\$[^/]*\.xls[xm])$/;

export interface VisibleFiles<File> {
  visible: File[];
  /** Tells of the hidden files, if there are any. */
  leftOut?: string;
  /** The same, but only if one of them may have data. */
  note?: string;
}

/** Leaves out the hidden ones among the files that a pattern has matched. */
export function visibleFiles<File extends { path: string }>(
  pattern: string,
  found: readonly File[],
  { areTables = true } = {},
): VisibleFiles<File> {
  const test = hiddenFileTest(pattern);
  // Outside tables an underscore means nothing, and cameras write names such as `_DSC0001.jpg`.
  const isHidden = (path: string): boolean => test(areTables || BY_PRODUCT.test(path) ? path : path.replaceAll('/_', '/-'));
  const [visible, hidden] = [found.filter(({ path }) => !isHidden(path)), found.filter(({ path }) => isHidden(path))];
  if (hidden.length === 0) return { visible };
  const withData = hidden.find(({ path }) => !BY_PRODUCT.test(path));
  const leftOut = `${pattern} also matches hidden files, which are not read: ${hidden.length}, such as ${(withData ?? hidden[0]!).path}`;
  return { visible, leftOut, ...(withData && { note: `${leftOut}; a pattern such as ${areTables ? '/_* or ' : ''}/.* reads them` }) };
}

/** The segment is also compared literally, so it need not be a valid glob. */
function matcherOfName(part: string): (name: string) => boolean {
  let matches = (_: string): boolean => false;
  try {
    matches = globMatcher(part);
  } catch {}
  return (name) => name === part || matches(name);
}
