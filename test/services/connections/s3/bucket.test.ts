import { createHash, createHmac } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type RequestListener } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { gunzipSync, gzipSync } from 'node:zlib';
import { describe, expect, onTestFinished, test } from 'vitest';
import { Bucket } from '../../../../services/connections/s3/bucket.ts';
import { HttpClient } from '../../../../services/connections/s3/http-client.ts';
import { readRange, versionOf } from '../../../../services/connections/s3/read-range.ts';
import { createMask } from '../../../../services/secrets/core/mask.ts';

const SECRET = 'top/secret';
const TOKEN = 'FwoG/ZXIv+YXdz==';
const urlWith = (options: string): string => `s3://KEY:${SECRET}@lake?endpoint=http://storage.test${options}`;

/** Signature Version 4 of a request without a query. */
function isSigned({ method, url, headers }: IncomingMessage): boolean {
  const [, scope = '', names = '', signature] = /KEY\/(\S+), SignedHeaders=(\S+), Signature=(\w+)/.exec(headers.authorization!)!;
  const lines = names.split(';').map((name) => `${name}:${headers[name]}`);
  const canonical = [method, url, '', ...lines, '', names, headers['x-amz-content-sha256']].join('\n');
  const text = ['AWS4-HMAC-SHA256', headers['x-amz-date'], scope, createHash('sha256').update(canonical).digest('hex')].join('\n');
  const hmac = (key: Buffer, part: string): Buffer => createHmac('sha256', key).update(part).digest();
  return [...scope.split('/'), text].reduce(hmac, Buffer.from(`AWS4${SECRET}`)).toString('hex') === signature;
}

/** Every host name leads to one server on loopback. Like Google's, it changes `Accept-Encoding` before it checks the signature. */
async function openBucket(options: string, answer: RequestListener): Promise<Bucket> {
  const server = createServer((request, response) => {
    request.headers['accept-encoding'] &&= `${request.headers['accept-encoding']},gzip(gfe)`;
    if (isSigned(request)) answer(request, response);
    else response.writeHead(403).end('<Error><Code>SignatureDoesNotMatch</Code></Error>');
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const http = new HttpClient({ ca: () => undefined, dial: async () => connect((server.address() as AddressInfo).port, '127.0.0.1') });
  onTestFinished(() => {
    http[Symbol.dispose]();
    server.close();
  });
  return new Bucket(urlWith(options), http);
}

const get = async (bucket: Bucket): Promise<string> => String((await bucket.send({ method: 'GET', key: 'a' })).body);

test.each([
  ['path', 'storage.test/lake/a'],
  ['virtual', 'lake.storage.test/a'],
])('addressing=%s asks for %s', async (style, address) => {
  expect(await get(await openBucket(`&addressing=${style}`, ({ headers, url }, response) => response.end(headers.host! + url)))).toBe(
    address,
  );
});

describe('a session token', () => {
  test.each([TOKEN, encodeURIComponent(TOKEN)])('that is written %s is sent, signed and masked', async (written) => {
    const bucket = await openBucket(`&token=${written}`, ({ headers }, response) => response.end(JSON.stringify(headers)));
    expect(JSON.parse(await get(bucket))).toMatchObject({
      'x-amz-security-token': TOKEN,
      authorization: expect.stringContaining('x-amz-security-token'),
    });
    expect(createMask([urlWith(`&token=${written}&region=north`)]).text(`${SECRET} ${TOKEN} ${written} north`)).toBe('*** *** *** north');
  });

  test.each([
    ['GET', 400, 'ExpiredToken', 'has expired; store'],
    ['HEAD', 400, 'ExpiredToken', 'is wrong or has expired'],
    ['GET', 403, 'InvalidAccessKeyId', 'is wrong or has expired'],
  ] as const)('is blamed if %s is answered with %i %s', async (method, status, code, advice) => {
    const bucket = await openBucket(`&token=${TOKEN}`, (_, response) =>
      response.writeHead(status).end(`<Error><Code>${code}</Code><Token-0>${TOKEN}</Token-0></Error>`),
    );
    await expect(bucket.send({ method, key: 'a' })).rejects.toThrow(new RegExp(`^Refused: (?!.*FwoG).*session token ${advice}`));
  });
});

describe('an object is read as it is stored', () => {
  const text = Buffer.from('1,Ulm\n'.repeat(10));

  /** Reads each suffix. Compression leaves the length of one of those of `text` unchanged. */
  async function expectStored(stored: Buffer, encode: (range: Buffer, acceptsGzip: boolean) => [Buffer, object] | 'decompressed') {
    const bucket = await openBucket('', ({ headers }, response) => {
      const [first = 0, last = 0] = headers.range!.match(/\d+/g)!.map(Number);
      const sent = encode(stored.subarray(first, last + 1), headers['accept-encoding'] !== undefined);
      if (sent === 'decompressed') response.writeHead(200, { etag: 'W/"1"' }).end(gunzipSync(stored));
      else response.writeHead(206, { etag: '"1"', 'content-range': `bytes ${first}-${last}/${stored.length}`, ...sent[1] }).end(sent[0]);
    });
    const version = versionOf(bucket, { key: 'a', size: stored.length, etag: '1' });
    for (const offset of stored.keys())
      expect(await readRange(bucket, { key: 'a', version, offset, length: 100 })).toEqual(stored.subarray(offset));
  }
  const GZIP = { 'content-encoding': 'gzip' };

  test('from a service that never decompresses', () => expectStored(gzipSync(text), (range) => [range, GZIP]));

  test('from a service that decompresses unless gzip is accepted', () =>
    expectStored(gzipSync(text), (range, acceptsGzip) => (acceptsGzip ? [range, GZIP] : 'decompressed')));

  test('through a proxy that compresses if gzip is accepted', () =>
    expectStored(text, (range, acceptsGzip) => (acceptsGzip ? [gzipSync(range), GZIP] : [range, {}])));
});
