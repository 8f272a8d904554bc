import { createHash, randomBytes } from 'node:crypto';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test, vi } from 'vitest';
import { succeeds } from '../../../services/base/errors.ts';
import { inParallel } from '../../../services/base/in-parallel.ts';
import { checkBucket, checkObjects, writeObjects } from '../../../services/connections/buckets.ts';
import type { OutsideObjects } from '../../../services/connections/objects-contract.ts';
import { ObjectReader } from '../../../services/connections/s3/object-reader.ts';
import { findOutsideObjects } from '../../../services/datasets/files/find-objects.ts';
import { ObjectFiles } from '../../../services/datasets/files/object-files.ts';
import { certificateFor } from '../../helpers/certificate.ts';
import { type HttpRelay, startHttpRelay } from '../../helpers/http-relay.ts';
import { lacksSeaweedFs, S3_KEY, S3_SECRET, type SeaweedFs, startSeaweedFs } from '../../helpers/seaweedfs.ts';
import { seededRandom } from '../../helpers/seeded-random.ts';
import { RUN_SEED } from '../../helpers/seeds.ts';

describe.skipIf(lacksSeaweedFs())('a bucket', { timeout: 120_000 }, () => {
  let weed: SeaweedFs;
  let relay: HttpRelay;
  let url: string;

  beforeAll(async () => {
    weed = await startSeaweedFs();
  }, 150_000);
  afterAll(() => weed?.stop());
  beforeEach(async () => {
    relay = await startHttpRelay(weed.endpoint);
    url = weed.url({ prefix: 'team', endpoint: relay.endpoint });
  });
  afterEach(() => {
    relay[Symbol.dispose]();
    vi.unstubAllEnvs();
  });

  describe('that is checked', () => {
    test.each([
      [S3_SECRET, 'wrong', 'check the secret'],
      [S3_KEY, 'WRONG', 'check the key'],
      ['@lake', '@pond', 'no such bucket'],
      [`${S3_KEY}:${S3_SECRET}@`, '', 'AccessDenied'],
    ])('refuses a URL without %s, although the host has a key', async (part, replacement, message) => {
      vi.stubEnv('AWS_ACCESS_KEY_ID', S3_KEY).stubEnv('AWS_SECRET_ACCESS_KEY', S3_SECRET);
      await expect(checkBucket(url.replace(part, replacement), {})).rejects.toThrow(new RegExp(`^Refused: .*${message}`));
    });

    test('needs a trusted certificate for its address', async () => {
      const [right, wrong] = [await certificateFor('127.0.0.1'), await certificateFor('127.0.0.2')];
      using secure = await startHttpRelay(weed.endpoint, right);
      using misnamed = await startHttpRelay(weed.endpoint, wrong);
      await checkBucket(weed.url(secure), { ca: right.cert });
      await expect(checkBucket(weed.url(secure), {})).rejects.toThrow('not trusted');
      await expect(checkBucket(weed.url(misnamed), { ca: wrong.cert })).rejects.toThrow('not trusted');
    });

    test.each([
      ['a redirect', 307, {}, '', 'redirects are not followed'],
      ['another region', 301, { 'x-amz-bucket-region': 'eu-west-1' }, '', 'set region=eu-west-1'],
      ['a web page', 200, {}, '<html></html>', 'not valid'],
      ['half a listing', 200, {}, '<ListBucketResult><IsTruncated>false</IsTruncated>', 'not valid'],
      ['a listing without an end', 200, {}, '<ListBucketResult><IsTruncated>true</IsTruncated></ListBucketResult>', 'does not continue'],
      ['too many tags', 200, {}, `<ListBucketResult><IsTruncated>false</IsTruncated>${'<a/>'.repeat(1e6)}</ListBucketResult>`, 'not valid'],
      ['a huge answer', 200, {}, ' '.repeat(9 << 20), 'too long'],
    ])('fails on %s', async (_, status, headers, body, message) => {
      relay.intercept = (request, response) => response.writeHead(status, { location: weed.endpoint + request.url, ...headers }).end(body);
      await expect(checkBucket(url, {})).rejects.toThrow(message);
    });
  });

  describe('that is read', () => {
    function connect(timeoutMs = 60_000) {
      const reader = new ObjectReader({ secrets: { read: async () => ({ 'connection:lake': url }) } });
      const call = () => ({ signal: new AbortController().signal, remainingMs: () => timeoutMs });
      const objects: OutsideObjects = {
        list: (request) => reader.list(request, call()),
        read: async (request) => ({ body: {}, attachment: await reader.read(request, call()) }),
      };
      const files = new ObjectFiles(undefined as never, objects);
      return async (pattern: string) =>
        (await findOutsideObjects(objects, `s3://lake@g/${pattern}`)).map(({ path, version }) => ({ path, ...files.open(path, version) }));
    }

    test('gives the keys and bytes that were put, over several pages and broken connections', async () => {
      const random = seededRandom(RUN_SEED);
      const signs = [..." +%&<'*?#=~é飞😀", '%20'];
      const nameOf = (i: number): string => `many/${i % 3}/${i}${signs[random.int(signs.length)]}${signs[random.int(signs.length)]}`;
      const put = new Map(Array.from({ length: 1_050 }, (_, i) => [nameOf(i), randomBytes(random.int(50))]));
      await inParallel(put, 8, async ([key, bytes]) => void (await weed.put(`team/${key}`, bytes)));
      const seen = new Set<unknown>();
      relay.intercept = async ({ url }, response) => {
        if (seen.has(url) || seen.add(url).size % 50 !== 2) return;
        await new Promise((resolve) => response.writeHead(200, { 'content-length': 9 }).write('x', resolve));
        response.destroy();
      };
      const found = await connect()('many');
      expect(found.map(({ path }) => path)).toEqual([...put.keys()].map((key) => `s3://lake@g/${key}`).sort());
      await inParallel(found, 8, async ({ path, read }) => {
        const [offset, length] = [random.int(30), 1 + random.int(40)];
        expect(await read(offset, length)).toEqual(put.get(path.replace('s3://lake@g/', ''))!.subarray(offset, offset + length));
      });
    });

    test.each(['none', 'if-match', 'range'])('gives no wrong bytes if the server ignores the header %s', async (header) => {
      await weed.put('team/one', 'first');
      const [file] = await connect()('one');
      if (header !== 'range') await weed.put('team/one', 'other');
      const etag = `"${createHash('md5')
        .update(header === 'range' ? 'first' : 'other')
        .digest('hex')}"`;
      if (header === 'range') relay.intercept = (_, response) => response.writeHead(200, { etag }).end('first');
      if (header === 'if-match')
        relay.intercept = (_, response) => response.writeHead(206, { etag, 'content-range': 'bytes 1-2/5' }).end('th');
      await expect(file!.read(1, 2)).rejects.toThrow(header === 'range' ? 'sent other bytes' : 'was replaced or removed');
    });

    test('follows a change of the connection that another node has seen first', async () => {
      await weed.put('team/one', 'first');
      const find = connect();
      const [file] = await find('one');
      const right = url;
      url = url.replace(S3_SECRET, 'old');
      await expect(find('one')).rejects.toThrow('BucketRefused');
      url = right;
      expect(String(await file!.read(0, 9))).toBe('first');
    });

    test('keeps to its prefix', async () => {
      await expect(connect()('../ready')).rejects.toThrow('without "./" and "../"');
    });

    test('says so before the deadline if the server is silent', async () => {
      relay.intercept = () => new Promise(() => {});
      await expect(connect(1_200)('one')).rejects.toThrow(/BucketUnreachable.*no answer in time/);
    });
  });

  describe('that is written', () => {
    async function* filesOf(contents: readonly (string | Buffer)[]): AsyncIterable<string> {
      const directory = await mkdtemp(join(tmpdir(), 'feitian-test-'));
      try {
        for (const content of contents) {
          await writeFile(join(directory, 'part'), content);
          yield join(directory, 'part');
        }
      } finally {
        await rm(directory, { recursive: true });
      }
    }

    const write = (prefix: string, atMs: number, contents: readonly (string | Buffer)[], ending = '.csv') =>
      writeObjects(url, {}, { prefix, ending, publication: { runId: 'run', atMs } }, filesOf(contents));
    const stored = async (prefix: string): Promise<Record<string, string>> =>
      Object.fromEntries(
        Object.entries(await weed.objects(`team/${prefix}/`)).flatMap(([name, bytes]) =>
          name.startsWith('.') ? [] : [[name, `${bytes}`]],
        ),
      );
    const setOf = (contents: readonly string[]) => ({
      _SUCCESS: '',
      ...Object.fromEntries(contents.map((text, i) => [`part-0000${i}.csv`, text])),
    });

    test('replaces only the parts of older exports', async () => {
      const others = { 'notes.txt': 'x', 'below/part-00000.csv': 'y' };
      for (const [name, text] of Object.entries(others)) await weed.put(`team/out/${name}`, text);
      await write('out', 9, ['a', 'b', 'c'], '.json');
      expect(await write('out/', 10, ['d', ''])).toEqual({ notes: [] });
      relay.intercept = ({ method }, response) => /GET|HEAD/.test(method!) || response.writeHead(403).end();
      expect(await write('out', 10, ['d', ''])).toEqual({ notes: [] });
      expect(await write('out', 9, ['a'])).toEqual({ notes: [expect.stringContaining('newer publication')] });
      expect(await stored('out')).toEqual({ ...others, ...setOf(['d', '']) });
      relay.intercept = () => {};
      await write('out', 11, []);
      expect(await stored('out')).toEqual({ ...others, ...setOf([]) });
    });

    test('does not succeed by giving way to a newer export that has failed', async () => {
      relay.intercept = ({ method, url }, response) => method === 'PUT' && url!.includes('part-') && response.writeHead(403).end();
      await expect(write('failed', 2, ['b'])).rejects.toThrow();
      relay.intercept = () => {};
      await expect(write('failed', 1, ['a'])).rejects.toThrow('retry that job');
      await write('failed', 2, ['b']);
      await write('failed', 1, ['a']);
      expect(await stored('failed')).toEqual(setOf(['b']));
    });

    test.each(['part-00001.csv', '_SUCCESS'])('changes nothing beside a foreign %s', async (name) => {
      await weed.put(`team/of${name}/${name}`, 'theirs');
      await expect(checkObjects(url, {}, `of${name}`)).rejects.toThrow('which no export has written');
      await expect(write(`of${name}`, 1, ['a', 'b'])).rejects.toThrow('which no export has written');
      expect(await weed.objects(`team/of${name}/`)).toEqual({ [name]: Buffer.from('theirs') });
    });

    test('takes a large file in parts, also if their completion fails with status 200', async () => {
      const bytes = randomBytes(35 << 20);
      let posts = 0;
      relay.intercept = ({ method }, response) =>
        method === 'POST' && ++posts === 2 && response.end('<Error><Code>InternalError</Code></Error>');
      await write('large', 1, [bytes]);
      expect([posts, (await weed.objects('team/large/'))['part-00000.csv']!.equals(bytes)]).toEqual([3, true]);
    });

    test('has its marker only beside a whole set, wherever an export ends', async () => {
      const [older, newer] = [
        ['a', 'b', 'c'],
        ['d', 'e'],
      ];
      for (let allowed = 0, isDone = false; !isDone; allowed++) {
        await write('cut', 2 * allowed, older);
        let changes = 0;
        relay.intercept = ({ method }, response) => /PUT|DELETE/.test(method!) && ++changes > allowed && response.writeHead(403).end();
        isDone = await succeeds(write('cut', 2 * allowed + 1, newer));
        const found = await stored('cut');
        if ('_SUCCESS' in found) expect([setOf(older), setOf(newer)]).toContainEqual(found);
        relay.intercept = () => {};
        await write('cut', 2 * allowed + 1, newer);
        expect(await stored('cut')).toEqual(setOf(newer));
      }
    });

    test('has the newer set, or an error and no marker, wherever a newer export overtakes', async () => {
      const newer = ['d', 'e', 'f'];
      for (let at = 0; ; at++) {
        await write('race', 3 * at, ['x', 'y', 'z']);
        let requests = 0;
        const overtake = async (): Promise<void> => {
          if (requests++ !== at) return;
          url = weed.url({ prefix: 'team' });
          await write('race', 3 * at + 2, newer);
        };
        using slow = Object.assign(await startHttpRelay(weed.endpoint), { intercept: overtake });
        url = weed.url({ prefix: 'team', endpoint: slow.endpoint });
        const isDone = await succeeds(write('race', 3 * at + 1, ['a', 'b']));
        if (at >= requests) break;
        if (isDone) expect(await stored('race'), `request ${at}`).toEqual(setOf(newer));
        else expect(await stored('race'), `request ${at}`).not.toHaveProperty('_SUCCESS');
      }
    });
  });
});
