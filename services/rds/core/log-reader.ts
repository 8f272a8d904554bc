/** Reads what Postgres writes, line by line: hides passwords, and finds the events that no query can tell. */

export type LogEvent = 'slowStatement' | 'cancelledWait' | 'logIsGone';

/** The prefix is Postgres's default. Further lines of a message begin with a tab, so the text of a statement can't pass for an event. */
const MESSAGE = /^\d{4}-\d\d-\d\d [^[]*\[\d+\] ([A-Z]+): {2}(.*)$/s;
const EVENTS: readonly [LogEvent, RegExp][] = [
  ['slowStatement', /^LOG duration: /],
  ['cancelledWait', /^WARNING canceling wait for synchronous replication due to user request/],
  [
    'logIsGone',
    /^FATAL could not (receive data from WAL stream|start WAL streaming): .*(has already been removed|can no longer access replication slot)/,
  ],
];
/** In `alter role`, `create subscription`, `dblink` and the like. The value may stand on a later line. */
const PASSWORD = /password(?! authentication failed| does not match)|:\/\/[^\s:/@]+:(?=[^\s@/]+@)/i;

/** Answers to the keeper and to Patroni, which ask several times a second while Postgres starts or stops. */
const NOISE = /\] FATAL: {2}the database system is (starting up|shutting down)$|^\/\S+:\d+ - (\w+ connections|no response)$/;

export class LogReader {
  #isHiding = false;

  /** @returns the line to write, if any. A message ends at its first password. */
  read(line: string): { text: string | undefined; event: LogEvent | undefined } {
    if (this.#isHiding && line.startsWith('\t')) return { text: undefined, event: undefined };
    if (NOISE.test(line)) return { text: undefined, event: undefined };
    const found = PASSWORD.exec(line);
    this.#isHiding = found !== null;
    const [, level, message] = MESSAGE.exec(line) ?? [];
    const event = EVENTS.find(([, pattern]) => pattern.test(`${level} ${message}`))?.[0];
    return { text: found ? `${line.slice(0, found.index + found[0].length)} [the rest is hidden]` : line, event };
  }
}
