/** Filters Postgres's log line by line: redacts passwords, and detects events that no query reports, such as missing WAL (`logIsGone`). */

export type LogEvent = 'slowStatement' | 'cancelledWait' | 'logIsGone';

/** Postgres's default line prefix. Continuation lines begin with a tab, so a statement's text can't be mistaken for an event. */
const MESSAGE = /^\d{4}-\d\d-\d\d [^[]*\[\d+\] ([A-Z]+): {2}(.*)$/s;
const EVENTS: readonly [LogEvent, RegExp][] = [
  ['slowStatement', /^LOG duration: /],
  ['cancelledWait', /^WARNING canceling wait for synchronous replication due to user request/],
  [
    'logIsGone',
    /^FATAL could not (receive data from WAL stream|start WAL streaming): .*(has already been removed|can no longer access replication slot)/,
  ],
];
/** Passwords in `alter role`, `create subscription`, `dblink` and the like. The value may be on a later line. */
const PASSWORD = /password(?! authentication failed| does not match)|:\/\/[^\s:/@]+:(?=[^\s@/]+@)/i;

/** Responses to the health checks of the keeper and Patroni, several per second while Postgres starts or stops. */
const NOISE = /\] FATAL: {2}the database system is (starting up|shutting down)$|^\/\S+:\d+ - (\w+ connections|no response)$/;

export class LogReader {
  #isRedacting = false;

  /** Filters one line. @returns the `text` to log, if any, which is cut off at a message's first password, and the `event` that the line reports */
  read(line: string): { text: string | undefined; event: LogEvent | undefined } {
    if (this.#isRedacting && line.startsWith('\t')) return { text: undefined, event: undefined };
    if (NOISE.test(line)) return { text: undefined, event: undefined };
    const found = PASSWORD.exec(line);
    this.#isRedacting = found !== null;
    const [, level, message] = MESSAGE.exec(line) ?? [];
    const event = EVENTS.find(([, pattern]) => pattern.test(`${level} ${message}`))?.[0];
    return { text: found ? `${line.slice(0, found.index + found[0].length)} [the rest is hidden]` : line, event };
  }
}
