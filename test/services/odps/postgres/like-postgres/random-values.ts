import type { Random } from '../../../../../services/base/random.ts';
import type { Native, Scalar } from './drivers.ts';

export interface Value {
  /** In Postgres. It can be narrower than the type of the column, such as a date for a timestamp. */
  type: string;
  /** What Postgres reads as this value. */
  text: string;
  /** Absent if some driver has no object for it. */
  native?: Native;
}

export const pick = <Item>(random: Random, items: readonly Item[]): Item => items[random.int(items.length)]!;

type Generate = (random: Random) => Value;

const scalar = (type: string, kind: Scalar['kind'], text: string, native = text): Value => ({ type, text, native: { kind, text: native } });
const oneOf =
  (...all: Generate[]): Generate =>
  (random) =>
    pick(random, all)(random);
const spelled =
  (type: string, ...texts: string[]): Generate =>
  (random) => ({ type, text: pick(random, texts) });

const digits = (random: Random, count: number): string => Array.from({ length: count }, () => random.int(10)).join('');
const whole = (random: Random, digitsMax: number): string =>
  `${pick(random, ['', '', '-'])}${1 + random.int(9)}${digits(random, random.int(digitsMax))}`;
const two = (value: number): string => String(value).padStart(2, '0');
const day = (random: Random): string => `${1960 + random.int(100)}-${two(1 + random.int(12))}-${two(1 + random.int(28))}`;
const clock = (random: Random): string =>
  `${two(random.int(24))}:${two(random.int(60))}:${two(random.int(60))}${pick(random, ['', `.${digits(random, 6)}`])}`;

const integer: Generate = (random) => scalar('integer', 'integer', whole(random, 7));
const bigint: Generate = (random) =>
  scalar('bigint', 'integer', pick(random, [whole(random, 18), '9007199254740993', '-9223372036854775807']));
const double: Generate = (random) =>
  scalar('float', 'float', String((random.next() - 0.5 + random.next() / 2 ** 32) * 10 ** (random.int(30) - 15)));
const decimal =
  (wholeMax: number, decimalsMax: number): Generate =>
  (random) =>
    scalar(pick(random, ['numeric', 'decimal']), 'decimal', `${whole(random, wholeMax)}.${digits(random, 1 + random.int(decimalsMax))}`);
const date: Generate = (random) => scalar('date', 'date', day(random));
const timestamp: Generate = (random) => scalar('timestamp', 'timestamp', `${day(random)} ${clock(random)}`);
const timestamptz: Generate = (random) => scalar('timestamptz', 'timestamp', `${day(random)} ${clock(random)}+${two(random.int(12))}:30`);
const TEXTS = [
  '',
  'a b',
  "it's",
  '\\x6869',
  'a\\\\b',
  '{1,2}',
  '{}',
  '007',
  '1.50',
  'NULL',
  '飞天 🚀',
  '"a",b',
  'a\nb',
  '0044-03-15 BC',
  '50%',
];
const text: Generate = (random) => scalar('text', 'text', pick(random, TEXTS));
const bytes: Generate = (random) => {
  const hex = Buffer.from(Array.from({ length: random.int(6) }, () => pick(random, [0, 39, 92, 120, 48, random.int(256)]))).toString('hex');
  return scalar('bytea', 'bytes', `\\x${hex}`, hex);
};

const arrayOf =
  (type: string, item: Generate): Generate =>
  (random) => {
    const items = Array.from({ length: random.int(4) }, (_, i) => (i > 0 && random.int(4) === 0 ? null : item(random)));
    const texts = items.map((each) => (each ? `"${each.text.replace(/["\\]/g, '\\$&')}"` : 'NULL'));
    return { type: `${type}[]`, text: `{${texts.join(',')}}`, native: items.map((each) => each?.native ?? null) };
  };

/** Values that fit a column exactly, by its type. */
export const VALUES: Readonly<Record<string, Generate>> = {
  integer,
  bigint: oneOf(bigint, integer),
  float: oneOf(double, double, integer, decimal(7, 4), spelled('float', 'Infinity', '-Infinity', 'NaN')),
  numeric: oneOf(decimal(18, 10), bigint, spelled('numeric', '1e-7', '1.2345678901234567891e18', '0.00049')),
  'numeric(30, 20)': oneOf(decimal(9, 20), integer),
  text,
  bytea: oneOf(bytes, bytes, spelled('bytea', 'plain', 'a\\000\\\\b\\377', '\\x68 69', '\\xDEADBEEF')),
  boolean: (random) => scalar('boolean', 'boolean', pick(random, ['true', 'false'])),
  date,
  time: (random) => scalar('time', 'time', clock(random)),
  timestamp: oneOf(timestamp, date),
  timestamptz: oneOf(timestamptz, timestamptz, timestamp, date),
  interval: (random) => {
    const seconds = String(random.int(80_000));
    return scalar('interval', 'seconds', `${seconds} seconds`, seconds);
  },
  uuid: (random) => scalar('uuid', 'uuid', `${digits(random, 8)}-abcd-4000-8000-${digits(random, 12)}`),
  'bigint[]': arrayOf('bigint', bigint),
  'text[]': arrayOf('text', text),
  'bytea[]': arrayOf('bytea', bytes),
  'float[]': arrayOf('float', double),
};

/** Texts that neither server takes for a type. */
export const INVALID: Readonly<Record<string, readonly string[]>> = {
  integer: ['abc', '2147483648', '1.5'],
  bigint: ['9223372036854775808', '9007199254740993.5'],
  float: ['1,5', '1e400'],
  numeric: ['column x not found'],
  bytea: ['\\x123', '\\x12zz', 'a\\\\\\b'],
  boolean: ['maybe'],
  date: ['2026-02-30', '2026-01-01 soon'],
  timestamp: ['2026-01-01 25:00:00'],
  uuid: ['123'],
  'bigint[]': ['{1,x}', '{1', '{1.5}'],
};

/** The value in one of the ways in which a statement can have it. @param values gets it if it becomes a parameter */
export function spell(random: Random, { type, text, native }: Value, values: Native[]): string {
  if (native !== undefined && random.int(2) === 0) return `$${values.push(native)}`;
  const literal = `'${text.replaceAll("'", "''")}'`;
  const spellings = [literal, `${literal}::${type}`, `cast(${literal} as ${type})`, `E${literal.replaceAll('\\', '\\\\')}::${type}`];
  if (!type.endsWith('[]')) spellings.push(`${type} ${literal}`);
  if (/^(integer|bigint|float|numeric|decimal)$/.test(type) && /\d$/.test(text)) spellings.push(text, text, `cast(${text} as ${type})`);
  return pick(random, spellings);
}
