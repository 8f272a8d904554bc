import { S3Error } from './s3-error.ts';

const PARTS_MAX = 10_000;

/** Parses the number of a part of a multipart upload. Errors: InvalidArgument. */
export function parsePartNumber(text: string): number {
  const number = /^\d+$/.test(text) ? Number(text) : 0;
  if (number >= 1 && number <= PARTS_MAX) return number;
  throw new S3Error('InvalidArgument', 'Part number must be an integer between 1 and 10000, inclusive.', {
    ArgumentName: 'partNumber',
    ArgumentValue: text,
  });
}
