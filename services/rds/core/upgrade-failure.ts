/** Explains a failure of pg_upgrade, whose own output begins with its progress and ends with the paths of files that are about to be deleted. */

/** Lines of its output, of the lists of objects that it writes, and of the logs of the programs that it runs. */
export interface UpgradeOutput {
  output: readonly string[];
  lists: readonly string[];
  /** By the name of the file. */
  logs: ReadonlyMap<string, readonly string[]>;
}

const LINES_MAX = 20;
/** Checks, with their results at the end of the line, and what is said about every failure. */
const PROGRESS =
  /( ok|fatal|warning|\*failure\*) *$|^-*$|^(Performing|Checking|Failure, exiting|Consult the last|the probable cause)|pg_upgrade_output\.d/;
/** Postgres logs a bad setting at the level LOG. */
const ERROR = /(?:ERROR|FATAL|LOG(?=: +(?:invalid value|unrecognized configuration))): +(.*)/;
const FILE_FOLLOWS = /[^.]*\bin the file:/g;

export function explainUpgradeFailure({ output, lists, logs }: UpgradeOutput): string {
  // Other logs have errors that are no failures, such as that of a server that runs already.
  const named = [...logs].flatMap(([name, lines]) =>
    output.some((line) => line.startsWith('Consult') && line.includes(name)) ? lines : [],
  );
  const errors = named.flatMap((line) => ERROR.exec(line)?.[1] ?? []);
  const error = errors.findLast((text) => !/^the database system is|^terminating|contains errors$/.test(text));
  if (error !== undefined) {
    const object = named.flatMap((line) => /from TOC entry \d+; \d+ \d+ (.*) \S+$/.exec(line)?.[1] ?? [])[0];
    return `pg_upgrade failed: ${error}${object ? `, at ${object}` : ''}. ${adviceFor(error, object)}`;
  }
  const said = output
    .filter((line) => !PROGRESS.test(line))
    .join(' ')
    .replaceAll(/\s+/g, ' ')
    .replaceAll(FILE_FOLLOWS, '')
    .trim();
  const objects = lists.slice(0, LINES_MAX).map((line) => `\n${line}`);
  return `pg_upgrade refuses: ${said}${lists.length === 0 ? '' : ' The objects:'}${objects.join('')}`;
}

function adviceFor(error: string, object: string | undefined): string {
  // Such as `pg_attver`: which recent minor versions add to columns.
  if (/^unrecognized parameter/.test(error))
    return 'The present build has written an option that the build of the new version does not know yet. Install the newest minor release of the new version on all its nodes, from the same source as the present one, and upgrade again';
  if (/configuration parameter|for parameter/.test(error))
    return 'The new version lacks this setting. Reset it where a role, a database or a function has it, and upgrade again';
  if (/could not (access file|load library)|is not available/.test(error)) return 'Install it for the new version, and upgrade again';
  return object ? 'Change or drop that object, and upgrade again' : 'Remove that cause, and upgrade again';
}
