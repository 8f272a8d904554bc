/** The forms in which programs commonly print a secret. */
import { tryOr } from '../../base/errors.ts';

/** Shorter parts of a value are not masked, or the line `{` of a JSON key file would hide every brace. */
const PART_LENGTH_MIN = 4;
/** The line length of the `base64` command and of MIME. */
const BASE64_LINES = /.{1,76}/g;

/** A string of JSON, with its colon if it is a key, or a number. */
const JSON_TOKEN = /("[^"\\]*(?:\\.[^"\\]*)*")(\s*:)?|-?\d[\d.eE+-]*/g;

/** All texts that reveal the value: itself, its lines, the credentials in a URL and the values inside JSON, each also escaped and in Base64. */
export function revealingTexts(value: string): string[] {
  if (value === '') return [];
  const lines = value.split(/[\r\n]+/).map((line) => line.trim());
  const wholes = [value, ...urlCredentials(value)];
  const escaped = [...wholes, ...lines.filter(isLongEnough)].flatMap(escapedForms);
  const inner = jsonValues(value).filter(isLongEnough).flatMap(revealingTexts);
  return [...new Set([...escaped, ...wholes.flatMap(base64Forms).filter(isLongEnough), ...inner])];
}

const isLongEnough = (text: string): boolean => text.length >= PART_LENGTH_MIN;

/** The strings and numbers of a JSON object, array or string, without the keys. Numbers are taken as written, because parsing rounds long ones. */
function jsonValues(value: string): string[] {
  const json = value.trim();
  if (!/^[[{"]/.test(json) || tryOr(() => JSON.parse(json), undefined) === undefined) return [];
  return [...json.matchAll(JSON_TOKEN)].flatMap(([token, text, colon]) => (colon ? [] : text ? (JSON.parse(text) as string) : token));
}

/** A password, the secret of a bucket, which may have slashes, and its session token. */
const URL_CREDENTIALS = [/^[a-z][\w+.:-]*:\/\/[^:/\s]*:([^/\s]+)@/i, /^s3:\/\/[^:/\s]*:([^@\s]+)@/, /^s3:\/\/.*[?&]token=([^&\s]+)/];

function urlCredentials(value: string): string[] {
  const written = URL_CREDENTIALS.flatMap((pattern) => pattern.exec(value)?.[1] ?? []);
  return written.flatMap((text) => [text, tryOr(() => decodeURIComponent(text), text)]).filter(isLongEnough);
}

const hex = (code: number, digits: number): string => code.toString(16).padStart(digits, '0');
/** The UTF-8 bytes of a text, one character for each. */
const bytesOf = (text: string): string => Buffer.from(text).toString('latin1');

/** What each URL encoder escapes: `encodeURIComponent`, `encodeURI`, `URLSearchParams`, and Python's `quote_plus` and `quote`. */
const URL_UNSAFE = [/[^\w.~!*'()-]/g, /[^\w.~!*'();/?:@&=+$,#-]/g, /[^\w.*-]/g, /[^\w.~-]/g, /[^\w.~/-]/g];

function escapedForms(text: string): string[] {
  const bytes = bytesOf(text);
  const urls = URL_UNSAFE.map((unsafe) => bytes.replace(unsafe, (byte) => `%${hex(byte.charCodeAt(0), 2).toUpperCase()}`));
  const json = JSON.stringify(text).slice(1, -1);
  const asciiJson = json.replace(/[^ -~]/g, (unit) => `\\u${hex(unit.charCodeAt(0), 4)}`);
  // Python's `repr` of a string and of bytes. It escapes `'` only if the whole string also has a `"`.
  const reprs = [text.replace(/\\|(?! )[\p{C}\p{Z}]/gu, pythonEscape), bytes.replace(/\\|[^ -~]/g, pythonEscape)];
  return [
    text,
    json,
    asciiJson,
    ...urls.flatMap((url) => [url, url.replaceAll('%20', '+')]),
    ...reprs.flatMap((repr) => [repr, repr.replaceAll("'", "\\'")]),
  ];
}

const NAMED_ESCAPES: Readonly<Record<string, string>> = { '\\': '\\\\', '\n': '\\n', '\r': '\\r', '\t': '\\t' };

function pythonEscape(character: string): string {
  const code = character.codePointAt(0)!;
  return NAMED_ESCAPES[character] ?? (code < 0x100 ? `\\x${hex(code, 2)}` : code < 0x10000 ? `\\u${hex(code, 4)}` : `\\U${hex(code, 8)}`);
}

/** Inside a longer text, the encoding of a value depends on its offset modulo 3. The characters that it shares with its neighbours are left out. */
function base64Forms(text: string): string[] {
  const bytes = Buffer.from(text);
  const inner = [0, 1, 2].map((offset) =>
    Buffer.concat([Buffer.alloc(offset), bytes])
      .toString('base64')
      .slice(Math.ceil((offset * 8) / 6), Math.floor(((offset + bytes.length) * 8) / 6)),
  );
  const forms = [bytes.toString('base64'), ...inner];
  return [...forms, ...forms.map((form) => form.replaceAll('+', '-').replaceAll('/', '_')), ...(inner[0]!.match(BASE64_LINES) ?? [])];
}
