/** Converts the data of `copy … from stdin` into rows for the engine. A client may cut its data anywhere. */
import { isUtf8 } from 'node:buffer';
import { findColumn } from '../../core/table-columns.ts';
import { COPY_ROW_BYTES_MAX, type ResultColumn } from '../../session-contract.ts';
import type { CopyOptions } from '../copy-options.ts';
import { PostgresError } from '../postgres-error.ts';
import { postgresTypeOf } from '../postgres-types.ts';
import { BinaryDecoder } from './binary-decoder.ts';
import { LineDecoder } from './line-decoder.ts';
import { badFormat, ENDED, NEWLINE, RowBuffer, type RowDecoder } from './row-buffer.ts';

const BYTE_ORDER_MARK = Buffer.from('\ufeff');

export async function* decodeCopy(
  data: AsyncIterable<Buffer>,
  columns: readonly ResultColumn[],
  options: CopyOptions,
): AsyncGenerator<Buffer> {
  const [decoder, rows, isBinary] = [createDecoder(columns, options), new RowBuffer(), options.format === 'binary'];
  let rest = Buffer.alloc(0);
  let hasEnded = false;
  // The header of the binary format is no line.
  let line = isBinary ? 0 : 1;
  const decode = (chunk: Buffer): Buffer => {
    const input = Buffer.concat([rest, chunk]);
    let at = !isBinary && line === 1 && input.subarray(0, 3).equals(BYTE_ORDER_MARK) ? 3 : 0;
    for (; at < input.length; line++) {
      const { length } = rows;
      const next = decoder.decode(input, at, rows);
      if (Math.max(rows.length - length, next < 0 ? input.length - at : 0) > COPY_ROW_BYTES_MAX)
        throw new PostgresError('limitExceeded', `a row has more than ${COPY_ROW_BYTES_MAX >> 20} MiB, or a quote has no end`);
      if (next < 0) {
        [rows.length, hasEnded] = [length, next === ENDED];
        break;
      }
      at = next;
    }
    // An end marker stays too, so that the decoder refuses any data after it.
    rest = input.subarray(at);
    return rows.take();
  };
  const checked = (chunk: Buffer): Buffer => {
    const first = line;
    try {
      const decoded = decode(chunk);
      if (isUtf8(decoded) && !decoded.includes(0)) return decoded;
    } catch (error) {
      throw error instanceof PostgresError ? new PostgresError(error, `${error.message} (line ${line})`) : error;
    }
    throw new PostgresError('invalidEncoding', `the data is not UTF-8, or has the character NUL (between lines ${first} and ${line - 1})`);
  };
  for await (const chunk of data) yield checked(chunk);
  if (rest.length > 0 && !isBinary) yield checked(Buffer.of(NEWLINE));
  if (rest.length > 0 && !hasEnded) throw badFormat(`the data ends within a value (line ${line})`);
}

function createDecoder(columns: readonly ResultColumn[], options: CopyOptions): RowDecoder {
  // Clients see these as JSON, but DuckDB would parse the text with other escapes.
  const nested = columns.find(({ type }) => /^(STRUCT|MAP)|\]\[/.test(String(type)));
  if (nested) throw new PostgresError('featureNotSupported', `copy from stdin can't fill the nested column ${nested.name}: use insert`);
  const unknown = [...options.forceNull, ...options.forceNotNull].find((name) => !findColumn(columns, name));
  if (unknown) throw new PostgresError({ sqlState: '42P10' }, `column "${unknown}" is not referenced by COPY`);
  if (Buffer.byteLength(options.delimiter + options.quote + options.escape) > 3)
    throw new PostgresError('featureNotSupported', 'COPY delimiter, quote and escape must be one-byte characters');
  const typed = columns.map(({ name, type }) => ({ name, type: postgresTypeOf(type) }));
  return options.format === 'binary' ? new BinaryDecoder(typed) : new LineDecoder(typed, options);
}
