/** Escapes a CSV cell. An empty string is quoted, to distinguish it from null. */
export const csvCell = (text: string | undefined): string =>
  text === undefined ? '' : text === '' || /[",\r\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
