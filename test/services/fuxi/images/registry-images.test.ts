import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import fc from 'fast-check';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { RegistryImages } from '../../../../services/fuxi/images/registry-images.ts';
import type { WantedImage } from '../../../../services/fuxi/images-contract.ts';
import { Packages } from '../../../../services/fuxi/tubo/packages.ts';
import { removeOld } from '../../../../services/fuxi/tubo/retention.ts';
import type { PanguClient } from '../../../../services/pangu/contract.ts';
import { archiveOf } from '../../../helpers/archive-of.ts';
import { type Certificate, certificateFor } from '../../../helpers/certificate.ts';
import { type HttpRelay, startHttpRelay } from '../../../helpers/http-relay.ts';
import { ARCHITECTURE, digestOfBytes, REGISTRY_LOGIN, startRegistry, type TestRegistry } from '../../../helpers/image-registry.ts';
import { lacks } from '../../../helpers/requirements.ts';

const COMPRESSIONS = { none: (tar: Buffer) => tar, gzip: gzipSync, zstd: (input: Buffer) => execFileSync('zstd', { input }) };
const tarOf = (files: Record<string, string>) =>
  archiveOf(...Object.entries(files).map(([name, content]) => ({ path: `data/${name}`, content })));
const layerOf = (files: Record<string, string>) => gzipSync(tarOf(files));

describe.skipIf(lacks('docker-registry') || lacks('zstd'))('an image in a registry', () => {
  let registry: TestRegistry;
  let trusted: Certificate;
  let images: RegistryImages;
  let cache: string;
  let waitsMs: number[];
  let lines: string[];

  beforeAll(async () => {
    [registry, trusted] = await Promise.all([startRegistry(), certificateFor('127.0.0.1')]);
    await registry.push('private/a:1', { layers: [layerOf({ a: 'private' })] });
    await registry.push('open:1', { layers: [layerOf({ a: 'open' })] });
  });
  afterAll(() => registry?.stop());
  beforeEach(() => {
    [cache, waitsMs, lines] = [mkdtempSync(join(tmpdir(), 'feitian-test-images-')), [], []];
    images = new RegistryImages({
      packages: new Packages(cache, {} as PanguClient),
      secrets: { read: async () => ({ RIGHT: REGISTRY_LOGIN, WRONG: 'ann:other', BARE: 'token' }) },
      ca: () => trusted.cert,
      clock: { sleep: async (ms) => void waitsMs.push(ms) },
    });
  });
  afterEach(() => {
    for (const relay of [registry.front, registry.storage]) relay.intercept = () => {};
    images.close();
    rmSync(cache, { recursive: true });
  });

  const wantedOf = (name: string, more?: Partial<WantedImage>) => ({ group: 'sales', image: `${registry.host}/${name}`, ...more });
  async function pull(name: string, more?: Partial<WantedImage>, signal = new AbortController().signal) {
    const wanted = wantedOf(name, more);
    return images.provide(wanted, await images.resolve(wanted), (line) => lines.push(line), signal);
  }
  async function filesOf(...args: Parameters<typeof pull>): Promise<Record<string, string>> {
    const { root } = await pull(...args);
    const paths = readdirSync(root, { recursive: true, encoding: 'utf8' }).filter(
      (path) => path.startsWith('data/') && statSync(join(root, path)).isFile(),
    );
    return Object.fromEntries(paths.map((path) => [path.slice('data/'.length), readFileSync(join(root, path), 'utf8')]));
  }
  /** Intercepts the downloads of a layer. @returns the header Range of each */
  function onDownload(layer: Buffer, intercept: HttpRelay['intercept'] = () => {}): (string | undefined)[] {
    const ranges: (string | undefined)[] = [];
    registry.storage.intercept = (request, response) =>
      request.url!.includes(digestOfBytes(layer).slice(7)) && ranges.push(request.headers.range) && intercept(request, response);
    return ranges;
  }

  test('has the files of a model, for generated layers with whiteouts in any compression', async () => {
    const paths = ['x', 'd/x', 'd/y', 'd/e/x', '.wh.x', '.wh.d', 'd/.wh.x', 'd/.wh.e', 'd/.wh..wh..opq', '.wh..wh..opq'];
    const layer = fc.record({ names: fc.shuffledSubarray(paths, { maxLength: 5 }), kind: fc.constantFrom('none', 'gzip', 'zstd') });
    const property = fc.asyncProperty(fc.array(layer, { minLength: 1, maxLength: 4 }), async (generated) => {
      const model: Record<string, string> = {};
      const layers = generated.map(({ names, kind }, i) => {
        for (const name of names.filter((each) => each.includes('.wh.')))
          for (const path of Object.keys(model)) if (path.startsWith(name.replace(/\.wh\.(\.wh\.\.opq)?/, ''))) delete model[path];
        for (const name of names) if (!name.includes('.wh.')) model[name] = `${i}`;
        return COMPRESSIONS[kind](tarOf(Object.fromEntries(names.map((name) => [name, name.includes('.wh.') ? '' : `${i}`]))));
      });
      await registry.push('generated:1', { layers });
      expect(await filesOf('generated:1')).toEqual(model);
    });
    await fc.assert(property, { numRuns: 12, examples: [[[{ names: [], kind: 'gzip' }]]] });
  });

  test.each(['oci', 'docker'] as const)("is the one for the node's platform in an index of %s", async (format) => {
    const platforms = [{ architecture: 's390x' }, { os: 'windows' }, { variant: 'v9' }, {}];
    const manifests = [];
    for (const [i, platform] of platforms.entries()) {
      const pushed = await registry.push(`${format}:${i}`, { layers: [layerOf({ a: `${i}` })], env: ['A=b=c', 'not a name=1'], format });
      manifests.push({ ...pushed, platform: { os: 'linux', architecture: ARCHITECTURE, ...platform } });
    }
    const { digest } = await registry.pushIndex(`${format}:all`, manifests, format);
    expect(await images.resolve(wantedOf(`${format}:all`))).toBe(digest);
    expect(await filesOf(`${format}:all`)).toEqual({ a: '3' });
    expect((await pull(`${format}:all`)).environment).toEqual(['A=b=c']);
    await registry.pushIndex(`${format}:others`, manifests.slice(0, 2), format);
    await expect(pull(`${format}:others`)).rejects.toThrow('only for linux/s390x, windows/');
  });

  test('is refused with the reason, and without a retry', async () => {
    await registry.push('odd:arch', { layers: [layerOf({})], architecture: 's390x' });
    await registry.push('odd:chart', { layers: [layerOf({})], layerType: 'cncf.helm.chart.content.v1.tar+gzip' });
    await expect(pull('odd:arch')).rejects.toThrow(`build it with --platform linux/${ARCHITECTURE}`);
    await expect(pull('odd:chart')).rejects.toThrow('is no file system');
    await expect(pull('odd:none')).rejects.toThrow('404; check the name and the tag');
    await expect(pull('private/a:1')).rejects.toThrow('A private image needs "imageLogin"');
    await expect(pull('private/a:1', { login: 'WRONG' })).rejects.toThrow(/that the "imageLogin" is valid.*"Passwords that expire"/);
    await expect(pull('private/a:1', { login: 'BARE' })).rejects.toThrow('must have the form user:password');
    registry.front.intercept = ({ url }, response) => response.writeHead(307, { location: url }).end();
    await expect(pull('open:1')).rejects.toThrow('redirects more than');
    expect(waitsMs).toEqual([]);
  });

  test('is pulled once, shares its layers, and needs no registry by its digest', async () => {
    const base = layerOf({ base: 'base' });
    const downloads = onDownload(base);
    const { digest } = await registry.push('moving:1', { layers: [base, layerOf({ a: '1' })] });
    await Promise.all([pull('moving:1'), pull('moving:1')]);
    expect(lines).toContainEqual(expect.stringContaining('unpacking layer 2 of 2'));
    await registry.push('moving:1', { layers: [base, layerOf({ a: '2' })] });
    expect([await filesOf('moving:1'), downloads.length]).toEqual([{ base: 'base', a: '2' }, 1]);

    for (const name of readdirSync(cache)) if (name.endsWith('.layer')) writeFileSync(join(cache, name), layerOf({ base: 'rust' }));
    await registry.push('moving:1', { layers: [base] });
    expect(await filesOf('moving:1')).toEqual({ base: 'base' });
    registry.front.intercept = (_, response) => response.destroy();
    expect(await filesOf(`moving:1@${digest}`)).toEqual({ base: 'base', a: '1' });
  });

  test('leaves the cache when it is not used, also with files from the future', async () => {
    await registry.push('future:1', { layers: [archiveOf({ path: 'a', mtime: new Date('2200-01-01') })] });
    await pull('future:1');
    await removeOld(cache, Date.now() + 1_000);
    expect(readdirSync(cache)).toEqual([]);
  });

  test('serves no other group from the cache, neither as a whole nor by a layer', async () => {
    expect(await filesOf('private/a:1', { login: 'RIGHT' })).toEqual({ a: 'private' });
    const digest = await images.resolve(wantedOf('private/a:1', { login: 'RIGHT' }));
    await expect(pull(`private/a@${digest}`, { group: 'ads' })).rejects.toThrow('answers 401');
    await registry.push('copy:1', { layers: [layerOf({ a: 'private' })] });
    onDownload(layerOf({ a: 'private' }), (_, response) => response.writeHead(404).end());
    await expect(pull('copy:1', { group: 'ads' })).rejects.toThrow('answers 404');
  });

  test('takes a Basic login over TLS, and needs a trusted certificate', async () => {
    using secure = await startHttpRelay(registry.front.endpoint, trusted);
    using unknown = await startHttpRelay(registry.front.endpoint, await certificateFor('127.0.0.1'));
    const through = ({ endpoint }: HttpRelay) => filesOf('', { image: `${new URL(endpoint).host}/private/a:1`, login: 'RIGHT' });
    await expect(through(unknown)).rejects.toThrow('certificate');
    await expect(through(secure)).rejects.toThrow('has no HTTPS, so the login is not sent');
    secure.intercept = async ({ headers }, response) => {
      if (headers.authorization !== `Basic ${Buffer.from(REGISTRY_LOGIN).toString('base64')}`)
        response.writeHead(401, { 'www-authenticate': 'Basic realm="test"' }).end();
      headers.authorization = await registry.authorization('private/a');
    };
    expect(await through(secure)).toEqual({ a: 'private' });
  });

  test('gives no login to the target of a redirect, even if that asks', async () => {
    const seen: unknown[] = [];
    registry.storage.intercept = ({ headers }, response) => {
      seen.push(headers.authorization);
      response.writeHead(401, { 'www-authenticate': `Bearer realm="${registry.storage.endpoint}"` }).end();
    };
    await expect(pull('private/a:1', { login: 'RIGHT' })).rejects.toThrow('answers 401');
    expect(seen).toEqual([undefined]);
  });

  test('renews a token that has expired', async () => {
    const used = new Set<unknown>();
    registry.front.intercept = ({ headers }) =>
      used.has(headers.authorization) ? delete headers.authorization : used.add(headers.authorization);
    expect(await filesOf('private/a:1', { login: 'RIGHT' })).toEqual({ a: 'private' });
  });

  test.each([true, false])('goes on after a cut download (the server has ranges: %s)', async (hasRanges) => {
    const files = { a: randomBytes(100_000).toString('hex') };
    const layer = layerOf(files);
    await registry.push('cut:1', { layers: [layer] });
    const ranges = onDownload(layer, async ({ headers }, response) => {
      if (!hasRanges) delete headers.range;
      if (ranges.length > 1) return;
      response.writeHead(200, { 'content-length': layer.length }).write(layer.subarray(0, 1_000));
      await expect.poll(() => readdirSync(cache).map((name) => statSync(join(cache, name)).size)).toContain(1_000);
      response.destroy();
    });
    expect([await filesOf('cut:1'), ranges]).toEqual([files, [undefined, 'bytes=1000-']]);
  });

  test('is neither used nor cached if its content is wrong', async () => {
    onDownload(layerOf({ a: 'open' }), (_, response) => response.end(layerOf({})));
    await expect(pull('open:1')).rejects.toThrow(/^ConnectionFailed.*does not have that digest/);
    onDownload(layerOf({ a: 'open' }), (_, response) => response.end(Buffer.alloc(10_000)));
    await expect(pull('open:1')).rejects.toThrow('larger than its manifest says');
    registry.front.intercept = ({ method }, response) => method === 'GET' && response.end('{}');
    await expect(pull('open:1')).rejects.toThrow('does not have that digest');
    expect(readdirSync(cache)).toEqual([]);
  });

  test('waits for a short rate limit, and reports a long one', async () => {
    registry.front.intercept = (_, response) => waitsMs.length === 0 && response.writeHead(429, { 'retry-after': '30' }).end();
    expect(await filesOf('open:1')).toEqual({ a: 'open' });
    registry.front.intercept = (_, response) => response.writeHead(429, { 'retry-after': '3600' }).end();
    await expect(pull('open:1')).rejects.toThrow('its rate limit is reached');
    expect(waitsMs).toEqual([30_000]);
  });

  test('is resolved without the header that has its digest', async () => {
    registry.front.intercept = ({ method }, response) => method === 'HEAD' && response.end();
    expect(await filesOf('open:1')).toEqual({ a: 'open' });
  });

  test('is still pulled for the next attempt when one is cancelled', async () => {
    const cancel = new AbortController();
    const downloads = onDownload(layerOf({ a: 'open' }), () => cancel.abort());
    await expect(pull('open:1', {}, cancel.signal)).rejects.toThrow('aborted');
    expect([await filesOf('open:1'), downloads.length]).toEqual([{ a: 'open' }, 1]);
  });
});
