/** Chooses the line of a program's last output that heads its failure message. The message quotes the other lines too. */

/** What follows an error's message: stack frames, properties, and the closing words of runtimes and build tools. */
const TRAILER =
  /^(\s|[}\]]?$|Node\.js v\d|\(Use `node |npm (error|ERR!|notice)|g?make(\[\d+\])?: (\*\*\* \[|Leaving)|Execution halted|exit status \d|note: run with `RUST)/;
/** The first line of an exception in Python, JavaScript, Java, R or Go. */
const EXCEPTION = /^((Exception in thread ".*" |Caused by: )?[\w.$]*(Error|Exception)( \[\w+\])?: \S|Error in |panic: )/;
/** If more lines follow an exception, the program has probably handled it. */
const MESSAGE_LINES_MAX = 10;

const linesOf = (text: string): string[] => text.trimEnd().split(/[\r\n]+/);
const messageLinesOf = (text: string): string[] => linesOf(text).filter((line) => !TRAILER.test(line));

export const exceptionLineOf = (text: string): string | undefined =>
  messageLinesOf(text)
    .slice(-MESSAGE_LINES_MAX)
    .findLast((line) => EXCEPTION.test(line));

export const errorLineOf = (text: string): string => exceptionLineOf(text) ?? messageLinesOf(text).at(-1) ?? linesOf(text).at(-1)!;
