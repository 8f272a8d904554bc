const TAB = 0x09;
const NEWLINE = 0x0a;
const QUOTE = 0x22;

export type OnPair = (block: Uint8Array, keyStart: number, keyEnd: number, valueStart: number, valueEnd: number) => void;

/**
 * Parses the `key<tab>value` lines that DuckDB wrote, and calls `onPair` for each. A field with a tab, quote or newline is in quotes, with its quotes
 * doubled, and is unquoted in place. A line without a tab is a key with an empty value. @returns the position after the last complete record
 */
export function readPairs(block: Uint8Array, onPair: OnPair): number {
  for (let start = 0; ; ) {
    const keyEnd = endOfField(block, start);
    const valueStart = block[keyEnd] === TAB ? keyEnd + 1 : keyEnd;
    const valueEnd = valueStart === keyEnd ? keyEnd : endOfField(block, valueStart);
    // Stop before unquoting an incomplete record, because it is parsed again with the next block.
    if (valueEnd >= block.length) return start;
    const [keyFirst, keyPast] = [block[start] === QUOTE ? start + 1 : start, unquote(block, start, keyEnd)];
    const valueFirst = valueStart < valueEnd && block[valueStart] === QUOTE ? valueStart + 1 : valueStart;
    onPair(block, keyFirst, keyPast, valueFirst, unquote(block, valueStart, valueEnd));
    start = valueEnd + 1;
  }
}

/** @returns the position of the tab or newline after the field, or the length of the block if the field is incomplete. */
function endOfField(block: Uint8Array, start: number): number {
  let at = start;
  if (block[at] === QUOTE)
    for (at++; at < block.length; at++) {
      if (block[at] !== QUOTE) continue;
      if (block[at + 1] !== QUOTE) break;
      at++;
    }
  while (at < block.length && block[at] !== TAB && block[at] !== NEWLINE) at++;
  return at;
}

/** Unescapes a quoted field in place, starting at the byte after its opening quote. @returns the new end of the field. */
function unquote(block: Uint8Array, start: number, end: number): number {
  if (start === end || block[start] !== QUOTE) return end;
  let to = start + 1;
  for (let at = start + 1; at < end - 1; at++) {
    if (block[at] === QUOTE) at++;
    block[to++] = block[at]!;
  }
  return to;
}
