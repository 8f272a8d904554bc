/** The JSON form of a source, in payloads and hashes. It has no `kind`, so only this file tells sources apart by their fields. */

import { assertNever } from '../../../base/assert.ts';
import type { FileSource, FilesSource, Input, Source, SourceOf, SqlTableSource, TableSource } from './job.ts';

type Encoded<Fields> = Fields extends unknown ? Omit<Fields, 'kind'> & { kind?: never } : never;

export type EncodedTableSource = Encoded<SourceOf<'task' | 'files' | 'tree-table'> | SqlTableSource>;
export type EncodedFilesSource = Encoded<SourceOf<'tree'> | FileSource>;

export type EncodedInput =
  | Extract<Input, { kind: 'files' | 'shuffle' }>
  | { kind: 'table'; source: EncodedTableSource; isLinked?: true }
  | { kind: 'local'; source: EncodedFilesSource };

export function encodeSource(source: TableSource): EncodedTableSource;
export function encodeSource(source: FilesSource): EncodedFilesSource;
export function encodeSource(source: Source): EncodedTableSource | EncodedFilesSource;
export function encodeSource(source: Source): EncodedTableSource | EncodedFilesSource {
  switch (source.kind) {
    case 'sql':
      return source.table;
    case 'pattern':
      return source.file;
    case 'task':
    case 'tree':
    case 'tree-table':
    case 'files': {
      const { kind: _, ...fields } = source;
      return fields;
    }
    default:
      return assertNever(source);
  }
}

export function decodeTableSource(encoded: EncodedTableSource): TableSource {
  if ('sqlTable' in encoded) return { kind: 'sql', table: encoded };
  if ('writer' in encoded) return { ...encoded, kind: 'tree-table' };
  return 'task' in encoded ? { ...encoded, kind: 'task' } : { ...encoded, kind: 'files' };
}

const decodeFilesSource = (encoded: EncodedFilesSource): FilesSource =>
  'task' in encoded ? { ...encoded, kind: 'tree' } : { kind: 'pattern', file: encoded };

export function encodeInput(input: Input): EncodedInput {
  switch (input.kind) {
    case 'files':
    case 'shuffle':
      return input;
    case 'table':
      return { ...input, source: encodeSource(input.source) };
    case 'local':
      return { ...input, source: encodeSource(input.source) };
  }
}

export function decodeInput(input: EncodedInput): Input {
  switch (input.kind) {
    case 'files':
    case 'shuffle':
      return input;
    case 'table':
      return { ...input, source: decodeTableSource(input.source) };
    case 'local':
      return { ...input, source: decodeFilesSource(input.source) };
  }
}
