/** The errors for bytes that are no text. */
import { DatasetError } from '../contract.ts';
import { READING_HINTS } from './reading-hints.ts';

/** A file, or its part from `offset` on, where lines are counted anew. */
export interface TextRange {
  path: string;
  offset?: number | undefined;
}

/** Who has said what the encoding is. */
export type EncodingSource = 'mark' | 'user' | 'command' | 'default';

const ADVICE: Readonly<Record<EncodingSource, string>> = {
  mark: ', which its byte-order mark says that it is; the file is damaged',
  user: `. Repair the file, or if it has another encoding, ${READING_HINTS.encoding.job}`,
  command: '; a command must print UTF-8',
  default: `. To name the encoding of all files of the input, such as windows-1252 (Western Europe), windows-1250 (Central Europe) or gb18030, ${READING_HINTS.encoding.job}`,
};

export const lineOf = ({ path, offset }: TextRange, line: number): string =>
  `${path}, line ${line}${offset ? ` after byte ${offset}` : ''}`;

export const invalidText = (range: TextRange, line: number, encoding: string, source: EncodingSource): DatasetError =>
  new DatasetError('InputCorrupt', `${lineOf(range, line)} is not ${encoding.toUpperCase()} text${ADVICE[source]}`, {
    details: { isNotText: true },
  });

export const zeroByte = (path: string): DatasetError =>
  new DatasetError(
    'InputCorrupt',
    `${path}, line 1 has a zero byte. To read it as utf-16le, as utf-16be, or as utf-8 with its zero bytes, ${READING_HINTS.encoding.job}`,
    { details: { isNotText: true } },
  );
