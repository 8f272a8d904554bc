import type { PanguClient } from '../../../services/pangu/contract.ts';

export interface WordCounts {
  /** Sum of all counts. */
  words: number;
  distinct: number;
  /** Most frequent first; equally frequent words in byte order. */
  top: { word: string; count: number }[];
  files: number;
  bytes: number;
}

const NEWLINE = 0x0a;
const TAB = 0x09;

/** Reads the output of the demo's word count from Pangu, lines of `word\tcount`, and keeps the `topCount` most frequent words. */
export async function readCounts(pangu: PanguClient, directory: string, topCount: number): Promise<WordCounts> {
  const counted: WordCounts = { words: 0, distinct: 0, top: [], files: 0, bytes: 0 };
  for await (const { path, size } of pangu.readdir(directory)) {
    counted.files++;
    counted.bytes += size;
    let rest: Buffer = Buffer.alloc(0);
    for await (const piece of pangu.createReadStream(path)) {
      const bytes = rest.length > 0 ? Buffer.concat([rest, piece as Buffer]) : (piece as Buffer);
      let start = 0;
      for (let end = bytes.indexOf(NEWLINE); end >= 0; end = bytes.indexOf(NEWLINE, start)) {
        addLine(counted, bytes.subarray(start, end), topCount);
        start = end + 1;
      }
      rest = bytes.subarray(start);
    }
    if (rest.length > 0) addLine(counted, rest, topCount);
  }
  return counted;
}

function addLine(counted: WordCounts, line: Buffer, topCount: number): void {
  const tab = line.lastIndexOf(TAB);
  const count = Number(line.subarray(tab + 1).toString('latin1'));
  if (tab < 0 || !Number.isSafeInteger(count)) throw new Error(`the output has an invalid line: ${JSON.stringify(line.toString())}`);
  counted.words += count;
  counted.distinct++;
  const { top } = counted;
  if (top.length === topCount && count < top[topCount - 1]!.count) return;
  const word = line.subarray(0, tab).toString('utf8');
  let at = top.length;
  while (at > 0 && (top[at - 1]!.count < count || (top[at - 1]!.count === count && top[at - 1]!.word > word))) at--;
  top.splice(at, 0, { word, count });
  top.length = Math.min(top.length, topCount);
}
