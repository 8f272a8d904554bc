/** Object storage in memory: as much of S3 as backups use. It can break connections and answer with errors, which a real service does at unpredictable times. */
import { createHash } from 'node:crypto';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';

const PAGE = 3;

export class S3Server {
  readonly buckets = new Map<string, Map<string, Buffer>>([['backups', new Map()]]);
  readonly uploads = new Map<string, { key: string; begunAt: Date; parts: Map<number, Buffer> }>();
  /** One for each object that has any, by key. */
  readonly tags = new Map<string, { Key: string; Value: string }>();
  /** Method and path of each request, such as `GET /backups/a`. */
  readonly requests: string[] = [];
  /** Called for each request. True: it has answered, or cut the connection. */
  disturb: (request: IncomingMessage, response: ServerResponse) => boolean = () => false;
  readonly #server = createServer((request, response) => void this.#answer(request, response));

  async start(): Promise<string> {
    await new Promise<void>((done) => this.#server.listen(0, '127.0.0.1', done));
    return this.endpoint;
  }

  get endpoint(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  async stop(): Promise<void> {
    this.#server.closeAllConnections();
    await new Promise((done) => this.#server.close(done));
  }

  async #answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { pathname, searchParams: query } = new URL(request.url!, 'http://s3');
    this.requests.push(`${request.method} ${request.url}`);
    const body = await bodyOf(request).catch(() => undefined);
    if (!body || this.disturb(request, response)) return;
    const refuse = (status: number, code: string): void => void response.writeHead(status).end(`<Error><Code>${code}</Code></Error>`);
    if (!request.headers.authorization?.startsWith('AWS4-HMAC-SHA256 Credential=id/')) return refuse(403, 'InvalidAccessKeyId');
    const [, bucket = '', ...rest] = pathname.split('/').map(decodeURIComponent);
    const objects = this.buckets.get(bucket);
    if (!objects) return refuse(404, 'NoSuchBucket');
    const key = rest.join('/');
    const id = query.get('uploadId') ?? '';
    const upload = this.uploads.get(id);
    switch (`${request.method} ${key ? 'object' : 'bucket'}${query.has('uploads') ? ' uploads' : id ? ' upload' : ''}`) {
      case 'GET bucket':
        return void response.end(listed(objects, query));
      case 'GET bucket uploads': {
        const all = [...this.uploads].filter(([, { key: each }]) => each.startsWith(query.get('prefix') ?? ''));
        const text = all.map(([UploadId, { key: Key, begunAt }]) => element('Upload', { Key, UploadId, Initiated: begunAt.toISOString() }));
        return void response.end(`<ListMultipartUploadsResult>${text.join('')}</ListMultipartUploadsResult>`);
      }
      case 'POST object uploads': {
        const UploadId = `upload-${this.uploads.size + 1}`;
        this.uploads.set(UploadId, { key, begunAt: new Date(), parts: new Map() });
        return void response.end(element('InitiateMultipartUploadResult', { Bucket: bucket, Key: key, UploadId }));
      }
      case 'PUT object upload':
        if (!upload) return refuse(404, 'NoSuchUpload');
        upload.parts.set(Number(query.get('partNumber')), body);
        return void response.setHeader('ETag', tagOf(body)).end();
      case 'POST object upload': {
        if (!upload) return refuse(404, 'NoSuchUpload');
        const whole = Buffer.concat([...upload.parts].sort(([a], [b]) => a - b).map(([, part]) => part));
        objects.set(key, whole);
        this.uploads.delete(id);
        return void response.end(element('CompleteMultipartUploadResult', { Bucket: bucket, Key: key, ETag: tagOf(whole) }));
      }
      case 'DELETE object upload':
        this.uploads.delete(id);
        return void response.writeHead(204).end();
      case 'PUT object':
        objects.set(key, body);
        return void response.setHeader('ETag', tagOf(body)).end();
      case 'DELETE object':
        objects.delete(key);
        return void response.writeHead(204).end();
      default: {
        const tag = this.tags.get(key);
        if (tag) response.setHeader('x-amz-tagging-count', 1);
        if (tag && query.has('tagging')) return void response.end(`<Tagging><TagSet>${element('Tag', tag)}</TagSet></Tagging>`);
        return this.#send(request, response, objects.get(key));
      }
    }
  }

  #send(request: IncomingMessage, response: ServerResponse, object: Buffer | undefined): void {
    if (!object) return void response.writeHead(404).end('<Error><Code>NoSuchKey</Code></Error>');
    const start = Number(/^bytes=(\d+)-$/.exec(request.headers.range ?? '')?.[1] ?? 0);
    if (start > 0 && start >= object.length) return void response.writeHead(416).end('<Error><Code>InvalidRange</Code></Error>');
    const part = object.subarray(start);
    response.writeHead(start > 0 ? 206 : 200, { ETag: tagOf(object), 'Content-Length': part.length });
    response.end(request.method === 'HEAD' ? undefined : part);
  }
}

function listed(objects: ReadonlyMap<string, Buffer>, query: URLSearchParams): string {
  const after = query.get('continuation-token') ?? query.get('start-after') ?? '';
  const keys = [...objects.keys()].sort().filter((key) => key.startsWith(query.get('prefix') ?? '') && key > after);
  const page = keys.slice(0, PAGE);
  const contents = page.map((Key) => element('Contents', { Key, Size: objects.get(Key)!.length, ETag: tagOf(objects.get(Key)!) }));
  const more = keys.length > PAGE ? element('NextContinuationToken', page.at(-1)!) + element('IsTruncated', 'true') : '';
  return `<ListBucketResult>${contents.join('')}${more}</ListBucketResult>`;
}

function element(name: string, content: string | Readonly<Record<string, string | number>>): string {
  const inner = typeof content === 'string' ? content : Object.entries(content).map(([each, value]) => element(each, String(value)));
  return `<${name}>${typeof inner === 'string' ? inner.replaceAll('&', '&amp;').replaceAll('<', '&lt;') : inner.join('')}</${name}>`;
}

const tagOf = (bytes: Buffer): string => `"${createHash('md5').update(bytes).digest('hex')}"`;

async function bodyOf(request: IncomingMessage): Promise<Buffer> {
  const pieces: Buffer[] = [];
  for await (const piece of request) pieces.push(piece as Buffer);
  const body = Buffer.concat(pieces);
  return request.headers['content-encoding']?.includes('aws-chunked') ? unchunked(body) : body;
}

/** Decodes `aws-chunked`: each piece follows a line that begins with its length, and trailers come last. */
function unchunked(body: Buffer): Buffer {
  const pieces: Buffer[] = [];
  for (let at = 0; ; ) {
    const end = body.indexOf('\r\n', at);
    const length = Number.parseInt(body.subarray(at, end).toString(), 16);
    if (!length) return Buffer.concat(pieces);
    pieces.push(body.subarray(end + 2, end + 2 + length));
    at = end + 2 + length + 2;
  }
}
