import type { DuckDBValue } from '@duckdb/node-api';
import type { ByteWriter } from './byte-writer.ts';
import type { CopyOptions } from './copy-options.ts';
import { type OutputColumn, writeValue } from './result-values.ts';
import { writeMessage } from './server-messages.ts';

/** Signature of the binary format. Eight zero bytes follow: no flags and no header extension. */
const SIGNATURE = Buffer.from('PGCOPY\n\xff\r\n\0', 'latin1');
const ESCAPES: Record<string, string> = { '\\': '\\\\', '\n': '\\n', '\r': '\\r', '\t': '\\t', '\b': '\\b', '\f': '\\f', '\v': '\\v' };

/** Writes the rows of `copy … to stdout` to a Postgres client, as text, CSV or binary. */
export interface CopyWriter {
  begin(to: ByteWriter): void;
  row(to: ByteWriter, row: readonly DuckDBValue[]): void;
  end(to: ByteWriter): void;
}

const writeCopyData = (to: ByteWriter, write: () => void): void => writeMessage(to, 'd', write);

export function copyWriter(columns: readonly OutputColumn[], options: CopyOptions): CopyWriter {
  if (options.format === 'binary') return binaryWriter(columns);
  const line = (fields: readonly (string | null)[]): string =>
    `${fields.map((field) => field ?? options.nullText).join(options.delimiter)}\n`;
  const escaped = options.format === 'csv' ? csvField(options) : textField(options);
  return {
    begin(to) {
      if (options.header) writeCopyData(to, () => to.text(line(columns.map(({ name }) => escaped(name)))));
    },
    row(to, row) {
      writeCopyData(to, () => to.text(line(row.map((value, i) => (value === null ? null : escaped(columns[i]!.text(value)))))));
    },
    end() {},
  };
}

function binaryWriter(columns: readonly OutputColumn[]): CopyWriter {
  // Clients expect the header in the same message as the first row or the trailer.
  let isFirst = true;
  const message = (to: ByteWriter, write: () => void): void =>
    writeCopyData(to, () => {
      if (isFirst) {
        to.bytes(SIGNATURE);
        to.int64(0n);
      }
      isFirst = false;
      write();
    });
  return {
    begin() {},
    row(to, row) {
      message(to, () => {
        to.int16(row.length);
        for (let i = 0; i < row.length; i++) writeValue(to, row[i]!, columns[i]!.binary);
      });
    },
    end: (to) => message(to, () => to.int16(-1)),
  };
}

function textField({ delimiter }: CopyOptions): (text: string) => string {
  return (text) => text.replace(/[\\\n\r\t\b\f\v]/g, (found) => ESCAPES[found]!).replaceAll(delimiter, (found) => `\\${found}`);
}

/** A string equal to the null marker is quoted, to keep the two distinct. */
function csvField({ delimiter, quote, escape: escapeMark, nullText, forceQuote }: CopyOptions): (text: string) => string {
  const special = [delimiter, quote, '\n', '\r'];
  return (text) => {
    if (!forceQuote && text !== nullText && text !== '\\.' && !special.some((each) => text.includes(each))) return text;
    let inner = '';
    for (const each of text) inner += each === quote || each === escapeMark ? escapeMark + each : each;
    return quote + inner + quote;
  };
}
