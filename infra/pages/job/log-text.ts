/** Pages through a log and searches it. Offsets count bytes. */

export const WINDOW_BYTES = 64 * 1024;
/** Neighbouring windows overlap by this much, so that each has what the other leaves out. */
export const OVERLAP_BYTES = 1024;
const NEWLINE = 0x0a;
const CONTEXT_CHARACTERS = 150;

/** Leaves out the partial lines at both ends of the bytes at `offset`, unless they are long. */
export function wholeLines(bytes: Buffer, offset: number, totalBytes: number): { start: number; end: number; text: string } {
  const first = offset === 0 ? 0 : bytes.subarray(0, -1).indexOf(NEWLINE) + 1;
  const last = offset + bytes.length >= totalBytes ? bytes.length : bytes.lastIndexOf(NEWLINE) + 1;
  const start = first > OVERLAP_BYTES ? 0 : first;
  const end = last > start && bytes.length - last < OVERLAP_BYTES ? last : bytes.length;
  return { start: offset + start, end: offset + end, text: bytes.toString('utf8', start, end) };
}

/** Matches the text literally, in any case, and captures it. */
export const patternOf = (text: string): RegExp => new RegExp(`(${text.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&')})`, 'gi');

/** The lines with `wanted`, each once. `offset` is that of the match. */
export function* findLines(log: Buffer, wanted: string): Generator<{ line: number; offset: number; text: string }> {
  const [text, pattern] = [log.toString(), patternOf(wanted)];
  let [line, lineStart, lineOffset] = [1, 0, 0];
  for (let match = pattern.exec(text); match; match = pattern.exec(text)) {
    let lineEnd = text.indexOf('\n', lineStart);
    for (; lineEnd >= 0 && lineEnd < match.index; lineEnd = text.indexOf('\n', lineStart)) {
      line++;
      lineStart = lineEnd + 1;
      lineOffset = log.indexOf(NEWLINE, lineOffset) + 1;
    }
    if (lineEnd < 0) lineEnd = text.length;
    const shown = text.slice(
      Math.max(lineStart, match.index - CONTEXT_CHARACTERS),
      Math.min(lineEnd, pattern.lastIndex + CONTEXT_CHARACTERS),
    );
    yield { line, offset: lineOffset + Buffer.byteLength(text.slice(lineStart, match.index)), text: shown };
    pattern.lastIndex = lineEnd + 1;
  }
}
