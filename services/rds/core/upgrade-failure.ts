/** Extracts the cause of a pg_upgrade failure. Its raw output is mostly progress lines and paths of files that are about to be deleted. */

/** Lines of pg_upgrade's output, of the object lists that it writes, and of the logs (by file name) of the programs that it runs. */
export interface UpgradeOutput {
  output: readonly string[];
  lists: readonly string[];
  logs: ReadonlyMap<string, readonly string[]>;
}

const LINES_MAX = 20;
/** Lines to drop: checks with their results, and boilerplate that follows every failure. */
const PROGRESS =
  /( ok|fatal|warning|\*failure\*) *$|^-*$|^(Performing|Checking|Failure, exiting|Consult the last|the probable cause)|pg_upgrade_output\.d/;
/** Postgres logs a bad setting at the level LOG. */
const ERROR = /(?:ERROR|FATAL|LOG(?=: +(?:invalid value|unrecognized configuration))): +(.*)/;
const FILE_FOLLOWS = /[^.]*\bin the file:/g;

export function explainUpgradeFailure({ output, lists, logs }: UpgradeOutput): string {
  // Read only the logs that the output names. Others contain harmless errors, such as that a server is already running.
  const named = [...logs].flatMap(([name, lines]) =>
    output.some((line) => line.startsWith('Consult') && line.includes(name)) ? lines : [],
  );
  const errors = named.flatMap((line) => ERROR.exec(line)?.[1] ?? []);
  const error = errors.findLast((text) => !/^the database system is|^terminating|contains errors$/.test(text));
  if (error !== undefined) {
    const object = named.flatMap((line) => /from TOC entry \d+; \d+ \d+ (.*) \S+$/.exec(line)?.[1] ?? [])[0];
    return `pg_upgrade failed: ${error}${object ? `, at ${object}` : ''}. ${adviceFor(error, object)}`;
  }
  const explanation = output
    .filter((line) => !PROGRESS.test(line))
    .join(' ')
    .replaceAll(/\s+/g, ' ')
    .replaceAll(FILE_FOLLOWS, '')
    .trim();
  const objects = lists.slice(0, LINES_MAX).map((line) => `\n${line}`);
  return `pg_upgrade refuses: ${explanation}${lists.length === 0 ? '' : ' The objects:'}${objects.join('')}`;
}

function adviceFor(error: string, object: string | undefined): string {
  // For example the column option `pg_attver`, which recent minor versions add.
  if (/^unrecognized parameter/.test(error))
    return 'The present build has written an option that the build of the new version does not know yet. Install the newest minor release of the new version on all its nodes, from the same source as the present one, and upgrade again';
  if (/configuration parameter|for parameter/.test(error))
    return 'The new version lacks this setting. Reset it where a role, a database or a function has it, and upgrade again';
  if (/could not (access file|load library)|is not available/.test(error)) return 'Install it for the new version, and upgrade again';
  return object ? 'Change or drop that object, and upgrade again' : 'Remove that cause, and upgrade again';
}
