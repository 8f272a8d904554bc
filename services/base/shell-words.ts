/** Matches arguments that need no quoting in any shell. */
const PLAIN = /^[\w@%+=:,./-]+$/;

/** Formats a command for display, quoting arguments as a shell would need. */
export const shellWords = (command: readonly string[]): string =>
  command.map((word) => (PLAIN.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`)).join(' ');
