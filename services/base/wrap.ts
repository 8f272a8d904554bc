/** About the width that Temporal's Web UI can show in a workflow's details without horizontal scrolling. */
const WIDTH = 72;

/** Breaks text into lines of at most 72 characters, at spaces if possible. Existing line breaks are kept. */
export function wrapText(text: string): string {
  return text
    .split('\n')
    .flatMap((line) => {
      const lines: string[] = [];
      let rest = line;
      while (rest.length > WIDTH) {
        const space = rest.lastIndexOf(' ', WIDTH);
        const end = space > 0 ? space : WIDTH;
        lines.push(rest.slice(0, end));
        rest = rest.slice(space > 0 ? end + 1 : end);
      }
      return [...lines, rest];
    })
    .join('\n');
}
