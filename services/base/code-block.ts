import { wrapText } from './wrap.ts';

/** Returns the lines of a Markdown code block that shows `text` literally. */
export function codeBlock(text: string): string[] {
  return ['```', wrapText(text).replaceAll('```', "'''"), '```'];
}
