import { SqlError } from '../contract.ts';
import type { SqlSpan } from './change.ts';
import type { Token } from './sql-tokens.ts';

/** Aborts parsing with an error. @param at the offending token; undefined for the end of the statement */
export type Refuse = (message: string, at: Token | undefined) => never;

/** Throws InvalidSql with the token's position in `sql`. */
export const refuseIn =
  (sql: string): Refuse =>
  (message, at) => {
    throw new SqlError('InvalidSql', message, { details: { position: [...sql.slice(0, at?.start ?? sql.length)].length + 1 } });
  };

/** Keywords that are rejected as names, because they most likely mean that a name is missing. */
const RESERVED = ['as', 'from', 'on', 'select', 'table', 'where'];

export type PartKind = 'a query' | 'a table' | 'a value' | 'a condition' | 'a type' | 'a list of columns';

/** A table's name without a schema. `isNew`: the statement creates the table. */
export interface UnqualifiedName {
  name: string;
  start: number;
  isNew?: boolean;
}

/** A cursor over the tokens of a statement, for recursive-descent parsers. */
export class TokenReader {
  readonly #tokens: readonly Token[];
  readonly #refuse: Refuse;
  #at = 0;
  /** The spans and table names that were read so far, to which a search path applies. */
  readonly parts: { kind: PartKind; span: SqlSpan }[] = [];
  readonly unqualified: UnqualifiedName[] = [];

  constructor(tokens: readonly Token[], refuse: Refuse) {
    this.#tokens = tokens;
    this.#refuse = refuse;
  }

  get next(): Token | undefined {
    return this.#tokens[this.#at];
  }

  get previous(): Token | undefined {
    return this.#tokens[this.#at - 1];
  }

  get rest(): readonly Token[] {
    return this.#tokens.slice(this.#at);
  }

  take(): Token {
    const token = this.next;
    if (!token) return this.#refuse('the statement ends too early', undefined);
    this.#at++;
    return token;
  }

  /** Consumes this sequence of words or symbols if all of it comes next. */
  accept(...values: string[]): boolean {
    const found = values.every((value, i) => is(this.#tokens[this.#at + i], value));
    if (found) this.#at += values.length;
    return found;
  }

  expect(value: string): void {
    if (!this.accept(value)) this.fail(value);
  }

  name(): string {
    const isName = (this.next?.kind === 'word' && !RESERVED.includes(this.next.value)) || this.next?.kind === 'quoted';
    return isName ? this.take().value : this.fail('a name');
  }

  /** Whether one of these words or symbols comes next. */
  sees(...values: string[]): boolean {
    return values.some((value) => is(this.next, value));
  }

  /** Consumes tokens up to one of `ends` outside brackets and `case`, or to the end, and returns their span. */
  part(kind: PartKind, ...ends: string[]): SqlSpan {
    const first = this.next;
    let last: Token | undefined;
    let [depth, cases] = [0, 0];
    while (this.next) {
      // A word after a dot or `as` is a name, and the `from` of `is distinct from` starts no clause.
      const isOutside = depth === 0 && !(this.next.kind === 'word' && (is(last, '.') || is(last, 'as')));
      if (isOutside && cases === 0 && this.sees(...ends) && !is(last, 'distinct')) break;
      if (isOutside) cases = Math.max(0, cases + Number(this.sees('case')) - Number(this.sees('end')));
      if (this.sees('(', '[', '{')) depth++;
      if (this.sees(')', ']', '}')) depth--;
      if (depth < 0) break;
      last = this.take();
    }
    if (depth > 0) this.fail('the end of a bracket');
    const span = first && last ? { start: first.start, end: last.end } : this.fail(kind);
    this.parts.push({ kind, span });
    return span;
  }

  commaSeparated<Item>(read: () => Item): Item[] {
    const items = [read()];
    while (this.accept(',')) items.push(read());
    return items;
  }

  list<Item>(read: () => Item): Item[] {
    this.expect('(');
    const items = this.commaSeparated(read);
    this.expect(')');
    return items;
  }

  /** Column names keep their case, as in DuckDB. */
  columnName(): string {
    const { kind, text } = this.next ?? {};
    const name = this.name();
    return kind === 'word' ? text! : name;
  }

  end(): void {
    if (this.next) this.fail('the end');
  }

  /** Aborts parsing with an error at the next token. */
  refuse(reason: string): never {
    return this.#refuse(reason, this.next);
  }

  fail(wanted: string): never {
    const found = this.next;
    if (!found) return this.#refuse(`the statement ends where ${wanted} is expected`, undefined);
    return this.#refuse(`syntax error at or near "${found.value}": ${wanted} is expected`, found);
  }
}

/** Whether a token is this word or symbol. */
export const is = (token: Token | undefined, value: string): boolean =>
  token !== undefined && (token.kind === 'word' || token.kind === 'symbol') && token.value === value;

/** Whether this `from` belongs to `is [not] distinct from`, so that no table follows. */
export const isDistinctFrom = (tokens: readonly Token[], at: number): boolean =>
  is(tokens[at - 1], 'distinct') && (is(tokens[at - 2], 'is') || is(tokens[at - 2], 'not'));
