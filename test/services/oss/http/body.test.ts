import { createHash } from 'node:crypto';
import { describe, expect, test } from 'vitest';
import { checksumHeader } from '../../../../services/oss/core/checksum-headers.ts';
import { type AuthenticateOptions, authenticate } from '../../../../services/oss/http/authenticate.ts';
import type { Body } from '../../../../services/oss/http/request.ts';
import type { ChecksumAlgorithm } from '../../../../services/oss/store-contract.ts';
import { type FakeRequest, fakeIncoming } from './fake-incoming.ts';

const SECRET = 'wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY';
const options: AuthenticateOptions = {
  findKey: async (accessKeyId) => ({ accessKeyId, name: '', capabilities: [], secret: SECRET }),
  region: 'us-east-1',
  nowMs: Date.UTC(2013, 4, 24),
};

/** Opens the body of an unsigned request. */
const open = async (request: FakeRequest): Promise<Body> =>
  (await authenticate(fakeIncoming({ method: 'PUT', url: '/bucket/key', ...request }), options)).body;

async function read(body: Body): Promise<string> {
  const pieces: Buffer[] = [];
  for await (const piece of body) pieces.push(piece);
  return Buffer.concat(pieces).toString();
}

const codeOf = async (request: FakeRequest): Promise<string> =>
  open(request)
    .then(read)
    .catch((error) => `${error.code}: ${error.message}`);

/** Checksums of `the object data`. */
const CHECKSUMS: Record<ChecksumAlgorithm, string> = {
  CRC32: 'z3mWAA==',
  CRC32C: 'rxvjPA==',
  CRC64NVME: 'dYnI3/Fh0gM=',
  MD5: 'EtWtthXtCk3RxUiXKw+ydw==',
  SHA1: '8O8FwCfmd5fCbCBvH09mrKMVoHU=',
  SHA256: 'OoSow5X4zTIPl27MtdFdYT+9O3C367C75+Cb2MFtRBc=',
  SHA512: 'uiz+VuENyLjzFxWrdmbN/NdIdldj/V3saJF6FsckcYu6xu26fM0CfAaTySaoFJmIdI2m5wbYMJxtShQ1PXk3Tg==',
  XXHASH128: 'MXqrLVobrQkTBf82+7i9AQ==',
  XXHASH3: 'tLh+aNltTM4=',
  XXHASH64: 'McmxUfNFLUs=',
};
const DATA = 'the object data';
const algorithms = Object.entries(CHECKSUMS) as [ChecksumAlgorithm, string][];

describe('the body of an object', () => {
  test('has a size and an MD5', async () => {
    const body = await open({ body: DATA });
    expect(body.size).toBe(15);
    expect(await read(body)).toBe(DATA);
    expect(body.md5).toBe(createHash('md5').update(DATA).digest('hex'));
    expect(body.checksum).toBeUndefined();
  });

  test.each(algorithms)('is checked against a checksum in %s', async (algorithm, value) => {
    const header = checksumHeader(algorithm);
    const body = await open({ body: DATA, headers: { [header]: value } });
    await read(body);
    expect(body.checksum).toEqual({ algorithm, value, type: 'FULL_OBJECT' });
    const wrong = `BadDigest: The ${algorithm} you specified did not match the calculated checksum.`;
    expect(await codeOf({ body: `${DATA}s`, headers: { [header]: value } })).toBe(wrong);
    expect(await codeOf({ body: DATA, headers: { [header]: 'AAAA' } })).toBe(`InvalidRequest: Value for ${header} header is invalid.`);
  });

  test('gets the checksum that the server wants, unless the client sends another', async () => {
    for (const [headers, algorithm] of [[{}, 'CRC64NVME'] as const, [{ 'x-amz-checksum-crc32': CHECKSUMS.CRC32 }, 'CRC32'] as const]) {
      const body = await open({ body: DATA, headers });
      body.calculate('CRC64NVME');
      await read(body);
      expect(body.checksum).toEqual({ algorithm, value: CHECKSUMS[algorithm], type: 'FULL_OBJECT' });
    }
  });

  test('can be read while another one is', async () => {
    const pieces = (text: string) => [text.slice(0, 4), text.slice(4, 9), text.slice(9)].map((piece) => Buffer.from(piece));
    const bodies = await Promise.all(['other data here', DATA, DATA].map((text) => open({ body: pieces(text) })));
    for (const body of bodies) body.calculate('CRC64NVME');
    await Promise.all(bodies.map(read));
    expect(bodies.map((body) => body.checksum!.value === CHECKSUMS.CRC64NVME)).toEqual([false, true, true]);
  });

  test('is checked against Content-MD5 and SHA-256', async () => {
    const md5 = { 'content-md5': CHECKSUMS.MD5 };
    expect(await codeOf({ body: DATA, headers: md5 })).toBe(DATA);
    expect(await codeOf({ body: 'others', headers: md5 })).toMatch(/^BadDigest: The Content-MD5/);
    expect(await codeOf({ body: DATA, headers: { 'content-md5': 'AAAA' } })).toMatch(/^InvalidDigest/);
    const sha256 = { 'x-amz-content-sha256': Buffer.from(CHECKSUMS.SHA256, 'base64').toString('hex') };
    expect(await codeOf({ body: DATA, headers: sha256 })).toBe(DATA);
    expect(await codeOf({ body: 'others', headers: sha256 })).toMatch(/^XAmzContentSHA256Mismatch/);
  });

  test('may have at most 5 GiB, and a length that is known', async () => {
    expect(await codeOf({ headers: { 'transfer-encoding': 'chunked' } })).toMatch(/^MissingContentLength/);
    expect(await codeOf({ headers: { 'content-length': String(5 * 1024 ** 3 + 1) } })).toMatch(/^EntityTooLarge/);
  });
});

test('a body that breaks off is the fault of the client, any other failure is not', async () => {
  const failing = async (error: Error) => {
    const incoming = fakeIncoming({ method: 'PUT', url: '/bucket/key', body: 'text' });
    incoming.message.destroy(error);
    return read((await authenticate(incoming, options)).body);
  };
  await expect(failing(Object.assign(new Error('aborted'), { code: 'ECONNRESET' }))).rejects.toMatchObject({ code: 'IncompleteBody' });
  await expect(failing(new TypeError('a mistake'))).rejects.toThrow('a mistake');
});

describe('a body in chunks', () => {
  const headers = { 'x-amz-content-sha256': 'STREAMING-UNSIGNED-PAYLOAD-TRAILER', 'x-amz-decoded-content-length': String(DATA.length) };
  const chunks = (trailer: string) => `f\r\n${DATA}\r\n0\r\n${trailer}\r\n`;

  test.each(algorithms)('may end with a checksum in %s', async (algorithm, value) => {
    const name = checksumHeader(algorithm);
    const body = await open({ body: chunks(`${name}:${value}\r\n`), headers: { ...headers, 'x-amz-trailer': name } });
    expect(body.size).toBe(15);
    expect(await read(body)).toBe(DATA);
    expect(body.checksum).toEqual({ algorithm, value, type: 'FULL_OBJECT' });
  });

  test('is refused if the end is not the one that was announced', async () => {
    const trailer = { 'x-amz-trailer': 'x-amz-checksum-crc32' };
    const cases: [string, Record<string, string>, RegExp][] = [
      ['', trailer, /^MalformedTrailerError/],
      [`x-amz-checksum-crc32:${CHECKSUMS.CRC32}\r\n`, {}, /^MalformedTrailerError/],
      [`x-amz-checksum-sha1:${CHECKSUMS.SHA1}\r\n`, trailer, /^MalformedTrailerError/],
      ['x-amz-checksum-crc32:AAAA\r\n', trailer, /^InvalidRequest: Value for x-amz-checksum-crc32 trailing header is invalid/],
      ['x-amz-checksum-crc32:AAAAAA==\r\n', trailer, /^BadDigest: The CRC32 you/],
    ];
    for (const [end, more, code] of cases) expect(await codeOf({ body: chunks(end), headers: { ...headers, ...more } })).toMatch(code);
  });

  test('needs its length, and is only for objects', async () => {
    expect(await codeOf({ headers: { ...headers, 'x-amz-decoded-content-length': '1x' } })).toMatch(/^MissingContentLength/);
    expect(await codeOf({ url: '/bucket?cors', headers })).toBe('InvalidRequest: The value of x-amz-content-sha256 header is invalid.');
  });

  /** The example of "Signature Calculations for the Authorization Header: Transferring Payload in Multiple Chunks" in the documentation of S3. */
  test('is checked chunk by chunk if it is signed', async () => {
    const signatures = [
      'ad80c730a21e5b8d04586a2213dd63b9a0e99e0e2307b0ade35a65485a288648',
      '0055627c9e194cb4542bae2aa5492e3c1575bbb81b612b7d234b86a503ef5497',
      'b6c6ea8a5354eaf15b3cb7646744f4275b71ea724fed81ceb9323e279d449df9',
    ];
    const request = (body: string): FakeRequest => ({
      method: 'PUT',
      url: '/examplebucket/chunkObject.txt',
      headers: {
        host: 's3.amazonaws.com',
        'content-encoding': 'aws-chunked',
        'content-length': '66824',
        'x-amz-content-sha256': 'STREAMING-AWS4-HMAC-SHA256-PAYLOAD',
        'x-amz-date': '20130524T000000Z',
        'x-amz-decoded-content-length': '66560',
        'x-amz-storage-class': 'REDUCED_REDUNDANCY',
        authorization:
          'AWS4-HMAC-SHA256 Credential=AKIAIOSFODNN7EXAMPLE/20130524/us-east-1/s3/aws4_request,' +
          'SignedHeaders=content-encoding;content-length;host;x-amz-content-sha256;x-amz-date;x-amz-decoded-content-length;x-amz-storage-class,' +
          'Signature=4f232c4386841ef735655705268965c44a0e4690baa4adea153f7db9fa80a0a9',
      },
      body,
    });
    const body = ['a'.repeat(65536), 'a'.repeat(1024), ''].reduce(
      (before, data, index) => `${before}${data.length.toString(16)};chunk-signature=${signatures[index]}\r\n${data}\r\n`,
      '',
    );
    expect(await codeOf(request(body))).toBe('a'.repeat(66560));
    expect(await codeOf(request(body.replace('aaa', 'aba')))).toMatch(/^SignatureDoesNotMatch/);
    expect(await codeOf(request(body.replace('b6c6', 'b6c7')))).toMatch(/^SignatureDoesNotMatch/);
  });
});
