import type { Alias, Document, LineCounter, Scalar } from 'yaml';
import { needsLiteral, parseWithLiterals } from './number-literals.ts';
import { assertUniqueKeys } from './unique-keys.ts';

/** Matches JSON strings, comments, and non-ASCII lookalikes of punctuation and spaces. Strings come first: they may contain the others. */
const TOKENS = /"(?:\\.|[^"\\\n])*"|'[^'\n]*'|\/\/.*|\/\*[\s\S]*?\*\/|[\u00a0\u2000-\u200b\u3000]|[“”„‟‘’：，｛｝［］]/g;
const ASCII: Readonly<Record<string, string>> = { '：': ':', '，': ',', '｛': '{', '｝': '}', '［': '[', '］': ']' };
const LOOKALIKE = /[“”„‟‘’：，｛｝［］]/;

/**
 * Parses a user's JSON (with comments and trailing commas) or YAML. The YAML parser is the fallback for both, as it reports error lines.
 * With `keepsLiterals`, a number such as `1.0` becomes a `NumberLiteral`.
 */
export async function parseDocument(input: string, { keepsLiterals = false } = {}): Promise<unknown> {
  let value: unknown;
  try {
    value = JSON.parse(input);
  } catch {
    // YAML does not accept a lone \r as a line break. Markdown code fences are blanked, which preserves line numbers.
    const lines = input.replaceAll(/\r\n?/g, '\n');
    const text = /^\s*```/.test(lines) ? lines.replaceAll(/^\s*```.*$/gm, '') : lines;
    const isJson = /^\s*[{[/]/.test(text);
    try {
      const plain = isJson ? plainJson(text) : text.replaceAll(/^[ \u00a0\u3000]+/gm, (indent) => ' '.repeat(indent.length));
      return await parseYaml(plain, keepsLiterals);
    } catch (error) {
      throw new Error(`this is not JSON${isJson ? '' : ' or YAML'}: ${(error as Error).message}`);
    }
  }
  await assertUniqueKeys(input);
  return keepsLiterals ? parseWithLiterals(input) : value;
}

function plainJson(text: string): string {
  return text.replaceAll(TOKENS, (token, offset: number) => {
    if (token[0] === '"' || token[0] === "'") return token;
    if (LOOKALIKE.test(token[0]!)) throw lookalikeError(token, text.slice(0, offset).split('\n').length);
    return token.replaceAll(/./g, ' ');
  });
}

async function parseYaml(text: string, keepsLiterals: boolean): Promise<object> {
  const yaml = await import('yaml');
  const lineCounter = new yaml.LineCounter();
  const document = yaml.parseDocument(text, { lineCounter, merge: true });
  const [error] = document.errors;
  if (error) {
    refuseLookalike(text, error.linePos?.[0].line);
    // The parser reports a missing colon as a key that spans several lines.
    if (error.code === 'MULTILINE_IMPLICIT_KEY') throw new Error(`a colon is missing at line ${error.linePos?.[0].line}`);
    // Keep only the first line of the message, which has the position. The rest is a source excerpt.
    throw new Error(error.message.replace(/:?\n.*/s, '').replace(/; please use \S+/, ''));
  }
  yaml.visit(document, {
    Scalar: (_, node) => refuseCurlyQuote(node, lineCounter),
    Alias: (_, node) => refuseUnknownAlias(node, document, lineCounter),
  });
  if (keepsLiterals) yaml.visit(document, { Scalar: (position, node) => (position === 'key' ? undefined : keepLiteral(node)) });
  const value: unknown = document.toJS();
  if (typeof value === 'object' && value !== null) return value;
  refuseLookalike(text);
  throw new Error('it has no fields');
}

function keepLiteral(node: Scalar): void {
  const { source = '', value } = node;
  // A document that declares YAML 1.1 means 8 by `010`.
  if (needsLiteral(source) && Number(source) === value) node.value = { $number: source };
}

/** Throws if the text has a lookalike of ASCII punctuation, such as a curly quote: the likely cause of the parse failure. */
function refuseLookalike(text: string, onlyLine?: number): void {
  for (const [i, line] of text.split('\n').entries()) {
    const lookalike = onlyLine === undefined || onlyLine === i + 1 ? LOOKALIKE.exec(line) : null;
    if (lookalike) throw lookalikeError(lookalike[0], i + 1);
  }
}

/** Rejects a value in curly quotes, which YAML would treat as part of the text. */
function refuseCurlyQuote({ type, source = '', range }: Scalar, lines: LineCounter): void {
  if (type === 'PLAIN' && /^[“”„‟‘’]/.test(source)) throw lookalikeError(source[0]!, lines.linePos(range![0]).line);
}

/** Rejects an unquoted glob such as `*.txt`, which YAML parses as an alias. */
function refuseUnknownAlias(alias: Alias, document: Document, lines: LineCounter): void {
  if (alias.resolve(document)) return;
  throw new Error(`*${alias.source} must be in quotes, as it begins with *, at line ${lines.linePos(alias.range![0]).line}`);
}

const lookalikeError = (lookalike: string, line: number): Error =>
  new Error(`${lookalike} must be written ${ASCII[lookalike] ?? '"'} at line ${line}`);
