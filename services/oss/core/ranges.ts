import { S3Error } from './s3-error.ts';

/** Bytes `start` up to but not including `end`. */
export interface Range {
  readonly start: number;
  readonly end: number;
}

/** Parses the header `Range`. As HTTP allows, a malformed header or one with several ranges is ignored. */
export function parseRange(header: string, size: number): Range | undefined {
  const [, first, last] = /^bytes=(\d*)-(\d*)$/i.exec(header.trim()) ?? [];
  if (first === undefined || last === undefined || (first === '' && last === '')) return undefined;
  if (first === '') {
    if (Number(last) === 0) throw unsatisfiable(header, size);
    return size === 0 ? undefined : { start: Math.max(0, size - Number(last)), end: size };
  }
  const start = Number(first);
  if (last !== '' && Number(last) < start) return undefined;
  if (start >= size) throw unsatisfiable(header, size);
  return { start, end: last === '' ? size : Math.min(size, Number(last) + 1) };
}

const unsatisfiable = (header: string, size: number): S3Error =>
  new S3Error('InvalidRange', undefined, { RangeRequested: header, ActualObjectSize: `${size}` });

const NAME = 'x-amz-copy-source-range';

/** Parses the source range of UploadPartCopy. Unlike `Range`, it needs both bounds, within the object. */
export function parseCopyRange(header: string, size: number): Range {
  const [, first, last] = /^bytes=(\d+)-(\d+)$/.exec(header) ?? [];
  if (first === undefined || Number(last) < Number(first)) {
    throw new S3Error(
      'InvalidArgument',
      `The ${NAME} value must be of the form bytes=first-last where first and last are the zero-based offsets of the first and last bytes to copy`,
      { ArgumentName: NAME, ArgumentValue: header },
    );
  }
  if (Number(last) >= size) {
    throw new S3Error('InvalidArgument', `Range specified is not valid for source object of size: ${size}`, {
      ArgumentName: NAME,
      ArgumentValue: `${size}`,
    });
  }
  return { start: Number(first), end: Number(last) + 1 };
}
