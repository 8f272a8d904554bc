/** Markdown that shows any text literally. In CommonMark, code ends only at a run of as many backticks as it began with. */
import { wrapText } from './wrap.ts';

const longestBackticks = (text: string): number => (text.match(/`+/g) ?? []).reduce((longest, run) => Math.max(longest, run.length), 0);

/** Returns the lines of a code block with these lines. Long ones are wrapped, because the Web UI would cut them off. */
export function fencedLines(lines: readonly string[], { wraps = true } = {}): string[] {
  const fence = '`'.repeat(Math.max(3, longestBackticks(lines.join('\n')) + 1));
  return [fence, ...lines.map((line) => (wraps ? wrapText(line) : line)), fence];
}

/** Returns the lines of a code block with the wrapped text. */
export const codeBlock = (text: string): string[] => fencedLines([text]);

/** A title, and a code block for each text that is not empty. */
export const withCodeBlocks = (title: string, ...texts: (string | undefined)[]): string =>
  [title, ...texts.flatMap((text) => (text ? ['', ...codeBlock(text)] : []))].join('\n');

/** Inline code. Line breaks become spaces, because a new line could end the paragraph. */
export function codeSpan(text: string): string {
  const delimiter = '`'.repeat(longestBackticks(text) + 1);
  const padding = text.includes('`') ? ' ' : '';
  return `${delimiter}${padding}${text.replace(/[\r\n]/g, ' ')}${padding}${delimiter}`;
}
