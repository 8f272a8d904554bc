/** An empty text is in quotes, which tells it from null. */
export const csvCell = (text: string | undefined): string =>
  text === undefined ? '' : text === '' || /[",\r\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
