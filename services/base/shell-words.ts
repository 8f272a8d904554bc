/** Matches arguments that need no quoting in any shell. */
const PLAIN = /^[\w@%+=:,./-]+$/;

/** Quotes one argument of a command that a message advises. */
export const shellWord = (word: string): string => (PLAIN.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`);

/** Formats a command for display, quoting arguments as a shell would need. */
export const shellWords = (command: readonly string[]): string => command.map(shellWord).join(' ');
