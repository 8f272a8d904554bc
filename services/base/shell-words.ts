/** Safe in every shell without quotes. */
const PLAIN = /^[\w@%+=:,./-]+$/;

/** A command as one would type it, so that arguments with spaces can be told from several. */
export const shellWords = (command: readonly string[]): string =>
  command.map((word) => (PLAIN.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`)).join(' ');
