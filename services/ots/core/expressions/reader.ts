/**
 * Tokenizer and helpers shared by the parsers of conditions, updates and projections. A syntax error throws at once. Other problems are recorded by
 * `note`, and `finish` throws the first, so that a syntax error anywhere takes precedence.
 */
import type { OtsError, Value } from '../../contract.ts';
import { invalid } from '../errors.ts';
import type { Path, Step } from './path.ts';
import type { Placeholders } from './placeholders.ts';
import { RESERVED_WORDS } from './reserved-words.ts';

export const EXPRESSION_BYTES_MAX = 4_096;
/** Bounds the recursion. No valid expression is long enough to nest this deeply. */
const DEPTH_MAX = 1_000;

const TOKEN = /[#:]\w+|[A-Za-z_]\w*|(?<=\[)(?:0|\d+)|<>|<=|>=|[^ \t-\r]/gu;
const KEYWORDS = new Set(['AND', 'OR', 'NOT', 'BETWEEN', 'IN', 'SET', 'REMOVE', 'ADD', 'DELETE']);

export class ExpressionReader {
  readonly #field: string;
  readonly #text: string;
  readonly #placeholders: Placeholders;
  readonly #tokens: RegExpMatchArray[];
  #at = 0;
  #depth = 0;
  #problem: string | undefined;

  /** @param field the request field that holds the expression, such as `FilterExpression` */
  constructor(field: string, text: string, placeholders: Placeholders) {
    this.#field = field;
    this.#text = text;
    this.#placeholders = placeholders;
    if (text === '') throw this.refusal('The expression can not be empty;');
    if (Buffer.byteLength(text) > EXPRESSION_BYTES_MAX) throw this.refusal('Expression size has exceeded the maximum allowed size;');
    this.#tokens = [...text.matchAll(TOKEN)];
  }

  get position(): number {
    return this.#at;
  }

  /** The next token, with keywords in uppercase; empty at the end of the input. */
  peek(ahead = 0): string {
    const token = this.#tokens[this.#at + ahead]?.[0] ?? '';
    return KEYWORDS.has(token.toUpperCase()) ? token.toUpperCase() : token;
  }

  /** Reads the next token if it is one of these. */
  accept<const Token extends string>(...tokens: readonly Token[]): Token | undefined {
    const token = this.peek() as Token;
    if (!tokens.includes(token)) return undefined;
    this.#at++;
    return token;
  }

  expect<const Token extends string>(...tokens: readonly Token[]): Token {
    return this.accept(...tokens) ?? this.failSyntax();
  }

  commaList<T>(read: () => T): T[] {
    const all = [read()];
    while (this.accept(',')) all.push(read());
    return all;
  }

  /** Reads a nested expression and its closing parenthesis. */
  bracketed<T>(read: () => T): T {
    if (++this.#depth > DEPTH_MAX) this.failSyntax();
    const inner = read();
    this.#depth--;
    this.expect(')');
    return inner;
  }

  /** Reads a function name and its opening parenthesis, if a call comes next. */
  call<const Name extends string>(known: readonly Name[]): Name | undefined {
    const name = this.peek();
    if (!this.#isWord(name) || this.peek(1) !== '(') return undefined;
    const found = known.find((each) => each === name.toLowerCase());
    if (!found) throw this.refusal(`Invalid function name; function: ${name}`);
    this.#at += 2;
    return found;
  }

  path(): Path {
    const path: [string, ...Step[]] = [this.#name()];
    for (let token = this.accept('.', '['); token; token = this.accept('.', '[')) path.push(token === '.' ? this.#name() : this.#index());
    return path;
  }

  /** Reads a value placeholder, if one comes next. */
  value(): Value | undefined {
    const token = this.peek();
    if (!/^:\w/.test(token)) return undefined;
    this.#at++;
    const value = this.#placeholders.value(token);
    if (!value) this.note(`An expression attribute value used in expression is not defined; attribute value: ${token}`);
    return value ?? { NULL: true };
  }

  note(problem: string | undefined): void {
    this.#problem ??= problem;
  }

  noteOperandType(operator: string, type: string): void {
    this.note(`Incorrect operand type for operator or function; operator or function: ${operator}, operand type: ${type}`);
  }

  finish(): void {
    if (this.peek() !== '') this.failSyntax();
    if (this.#problem !== undefined) throw this.refusal(this.#problem);
  }

  refusal(problem: string): OtsError {
    return invalid(`Invalid ${this.#field}: ${problem}`);
  }

  /** Throws a syntax error that shows the next token with its neighbours. */
  failSyntax(): never {
    const around = this.#tokens.slice(Math.max(0, this.#at - 1), this.#at + 2);
    const [first, last] = [around[0], around.at(-1)];
    const near = first && last ? this.#text.slice(first.index, last.index! + last[0].length) : this.#text;
    throw this.refusal(`Syntax error; token: "${this.#tokens[this.#at]?.[0] ?? '<EOF>'}", near: "${near}"`);
  }

  #isWord(token: string): boolean {
    return /^[A-Za-z_]/.test(token) && !KEYWORDS.has(token);
  }

  #name(): string {
    const token = this.peek();
    const isPlaceholder = /^#\w/.test(token);
    if (!isPlaceholder && !this.#isWord(token)) this.failSyntax();
    this.#at++;
    if (RESERVED_WORDS.has(token.toUpperCase())) this.note(`Attribute name is a reserved keyword; reserved keyword: ${token}`);
    const name = isPlaceholder ? this.#placeholders.name(token) : token;
    if (name === undefined) this.note(`An expression attribute name used in the document path is not defined; attribute name: ${token}`);
    return name ?? token;
  }

  #index(): number {
    const token = this.peek();
    if (!/^\d/.test(token)) this.failSyntax();
    this.#at++;
    this.expect(']');
    return Number(token);
  }
}
