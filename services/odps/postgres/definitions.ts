import type { Change, ColumnDefinition, SqlSpan } from '../core/change.ts';
import { readChange } from '../core/read-change.ts';
import type { Token } from '../core/sql-tokens.ts';
import { is } from '../core/token-reader.ts';
import type { Span } from './casts.ts';

export interface Definition {
  type: Span;
  default: Span | undefined;
}

/** Finds the types and defaults in definitions of columns and functions. */
export function findDefinitions(original: string, tokens: readonly Token[]): Definition[] {
  if (!is(tokens[0], 'create') && !is(tokens[0], 'alter')) return [];
  const offset = tokens[0]!.start;
  const inTokens = ({ start, end }: SqlSpan): Span => [
    tokens.findIndex((token) => token.start === offset + start),
    tokens.findIndex((token) => token.end === offset + end),
  ];
  try {
    const found = definedBy(readChange(original.slice(offset, tokens.at(-1)!.end)));
    return found.map(({ type, default: value }) => ({ type: inTokens(type), default: value && inTokens(value) }));
  } catch {
    return []; // the engine will report the error, with its position
  }
}

function definedBy(change: Change | undefined): Pick<ColumnDefinition, 'type' | 'default'>[] {
  if (change?.kind === 'several') return change.changes.flatMap(definedBy);
  if (change?.kind === 'create table') return change.columns;
  if (change?.kind === 'create function') return [...change.parameters, { type: change.returns }];
  if (change?.kind === 'alter type') return [change];
  return change?.kind === 'add column' ? [change.column] : [];
}
