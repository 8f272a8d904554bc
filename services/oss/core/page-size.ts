import { S3Error } from './s3-error.ts';

const PAGE_MAX = 1000;
const INTEGER_MAX = 2 ** 31 - 1;

/** Parses a page size such as `max-keys`, and caps it at 1000. */
export function parsePageSize(name: string, text: string | undefined): number {
  if (!text) return PAGE_MAX;
  return Math.min(PAGE_MAX, parseCount(name, text));
}

export function parseCount(name: string, text: string): number {
  const details = { ArgumentName: name, ArgumentValue: text };
  const value = /^[+-]?\d+$/.test(text) ? Number(text) : Number.NaN;
  if (!(Math.abs(value) <= INTEGER_MAX))
    throw new S3Error('InvalidArgument', `Provided ${text} not an integer or within integer range`, details);
  if (value < 0) throw new S3Error('InvalidArgument', `Argument ${text} must be an integer between 0 and 2147483647`, details);
  return value;
}
