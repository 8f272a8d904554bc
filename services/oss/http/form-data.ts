import { S3Error } from '../core/s3-error.ts';

/** A form that a browser sends as `multipart/form-data` (RFC 7578), to upload an object. */
export interface FormData {
  /** The fields before the file, with lowercase names. */
  readonly fields: Map<string, string>;
  readonly fileName: string;
  /** The first file. Whatever follows it is not read. */
  readonly file: AsyncIterable<Buffer>;
}

const FIELDS_BYTES_MAX = 64 * 1024;

/** Errors: MalformedPOSTRequest, MaxMessageLengthExceeded, InvalidArgument. */
export async function readFormData(source: AsyncIterable<Buffer>, contentType: string): Promise<FormData> {
  const [, quoted, plain] = /;\s*boundary=(?:"([^"]+)"|([^\s;]+))/i.exec(contentType) ?? [];
  const boundary = quoted ?? plain;
  if (boundary === undefined) throw malformed();
  const delimiter = Buffer.from(`\r\n--${boundary}`);
  const parts = new DelimitedReader(source);
  await parts.readUntil(delimiter);
  const fields = new Map<string, string>();
  for (;;) {
    // The delimiter after the last part ends with two more dashes.
    if ((await parts.readUntil(LINE_END)).includes('-')) throw noFile();
    const head = (await parts.readUntil(HEAD_END)).toString('utf8');
    const name = parameterOf(head, 'name')?.toLowerCase();
    if (name === undefined) throw malformed();
    if (name === 'file') return { fields, fileName: parameterOf(head, 'filename') ?? '', file: parts.bytesUntil(delimiter) };
    fields.set(name, (await parts.readUntil(delimiter)).toString('utf8'));
  }
}

const LINE_END = Buffer.from('\r\n');
const HEAD_END = Buffer.from('\r\n\r\n');

const parameterOf = (head: string, name: string): string | undefined =>
  new RegExp(`^content-disposition:[^\\r]*;\\s*${name}="([^"\\r]*)"`, 'im').exec(head)?.[1];

class DelimitedReader {
  readonly #source: AsyncIterator<Buffer>;
  /** Buffered bytes. Starts with the line break that the first delimiter would otherwise lack. */
  #rest: Buffer = Buffer.from('\r\n');
  #readBytes = 0;

  constructor(source: AsyncIterable<Buffer>) {
    this.#source = source[Symbol.asyncIterator]();
  }

  async readUntil(delimiter: Buffer): Promise<Buffer> {
    for (;;) {
      const end = this.#rest.indexOf(delimiter);
      if (end >= 0) {
        const found = this.#rest.subarray(0, end);
        this.#rest = this.#rest.subarray(end + delimiter.length);
        this.#count(found);
        return found;
      }
      if (this.#rest.length > FIELDS_BYTES_MAX) this.#count(this.#rest);
      this.#rest = Buffer.concat([this.#rest, await this.#next()]);
    }
  }

  async *bytesUntil(delimiter: Buffer): AsyncGenerator<Buffer, void> {
    for (;;) {
      const end = this.#rest.indexOf(delimiter);
      // Hold back the last bytes, which may be the start of a delimiter.
      const safeEnd = end >= 0 ? end : Math.max(0, this.#rest.length - delimiter.length + 1);
      if (safeEnd > 0) yield this.#rest.subarray(0, safeEnd);
      if (end >= 0) return;
      this.#rest = Buffer.concat([this.#rest.subarray(safeEnd), await this.#next()]);
    }
  }

  #count(bytes: Buffer): void {
    this.#readBytes += bytes.length;
    if (this.#readBytes > FIELDS_BYTES_MAX) throw new S3Error('MaxMessageLengthExceeded');
  }

  async #next(): Promise<Buffer> {
    const { done, value } = await this.#source.next();
    if (done) throw malformed();
    return value;
  }
}

const malformed = (): S3Error => new S3Error('MalformedPOSTRequest');
const noFile = (): S3Error =>
  new S3Error('InvalidArgument', 'POST requires exactly one file upload per request.', { ArgumentName: 'file', ArgumentValue: '0' });
