/** The characters that fit the panel of a workflow's details in Temporal's Web UI, in a window of 1,280 pixels. */
export const DETAILS_WIDTH = 56;

/** Breaks text into lines of at most `width` characters, at spaces if possible. Existing line breaks are kept. */
export function wrapText(text: string, width: number = DETAILS_WIDTH): string {
  return text
    .split('\n')
    .flatMap((line) => {
      const lines: string[] = [];
      let rest = line;
      while (rest.length > width) {
        const space = rest.lastIndexOf(' ', width);
        const end = space > 0 ? space : width;
        lines.push(rest.slice(0, end));
        rest = rest.slice(space > 0 ? end + 1 : end);
      }
      return [...lines, rest];
    })
    .join('\n');
}
