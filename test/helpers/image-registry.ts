/** Debian's docker-registry on loopback. It takes the tokens of a server of the test, and redirects to another one for each blob. */
import { spawn } from 'node:child_process';
import { createHash, createPrivateKey, X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { SignJWT } from 'jose';
import { freePort } from '../../infra/setup/ports.ts';
import { certificateFor } from './certificate.ts';
import { eventually } from './eventually.ts';
import { type HttpRelay, startHttpRelay } from './http-relay.ts';

/** Repositories below `private/` need it. */
export const REGISTRY_LOGIN = 'ann:pä:ss word';
export const ARCHITECTURE = process.arch === 'x64' ? 'amd64' : process.arch;

const MEDIA_TYPES = {
  oci: { index: 'oci.image.index.v1+json', manifest: 'oci.image.manifest.v1+json', config: 'oci.image.config.v1+json' },
  docker: {
    index: 'docker.distribution.manifest.list.v2+json',
    manifest: 'docker.distribution.manifest.v2+json',
    config: 'docker.container.image.v1+json',
  },
};
type Format = keyof typeof MEDIA_TYPES;

interface Pushed {
  mediaType: string;
  digest: string;
  size: number;
}

interface TestImage {
  layers: Buffer[];
  env?: string[];
  format?: Format;
  architecture?: string;
  layerType?: string;
}

export interface TestRegistry {
  /** The host of `front`, for the names of images. */
  host: string;
  /** Relays before the registry, and before the server of its blobs. */
  front: HttpRelay;
  storage: HttpRelay;
  /** The header Authorization that allows everything in a repository. */
  authorization(repository: string): Promise<string>;
  /** @param name `repository:tag` */
  push(name: string, image: TestImage): Promise<Pushed>;
  pushIndex(name: string, manifests: (Pushed & { platform: object })[], format: Format): Promise<Pushed>;
  stop(): Promise<void>;
}

export const digestOfBytes = (bytes: Buffer): string => `sha256:${createHash('sha256').update(bytes).digest('hex')}`;

export async function startRegistry(): Promise<TestRegistry> {
  const directory = await mkdtemp(join(tmpdir(), 'feitian-test-registry-'));
  const { cert, key } = await certificateFor('127.0.0.1');
  const tokenFor = (name: string, actions: string[], audience = 'registry'): Promise<string> =>
    new SignJWT({ iss: 'test', aud: audience, access: [{ type: 'repository', name, actions }] })
      .setProtectedHeader({ alg: 'ES256', x5c: [new X509Certificate(cert).raw.toString('base64')] })
      .setExpirationTime('1h')
      .sign(createPrivateKey(key));
  const tokens = await listen(async ({ url, headers: { authorization } }, response) => {
    if (authorization && authorization !== `Basic ${Buffer.from(REGISTRY_LOGIN).toString('base64')}`) return response.writeHead(401).end();
    const query = new URLSearchParams(url!.split('?')[1]);
    const name = query.get('scope')!.split(':')[1]!;
    const token = await tokenFor(name, authorization || !name.startsWith('private/') ? ['pull'] : [], String(query.get('service')));
    return response.end(JSON.stringify(authorization ? { access_token: token } : { token }));
  });
  const blobs = await listen(async ({ url, headers }, response) => {
    // As S3 does for a signed URL.
    if (headers.authorization) return response.writeHead(400).end();
    const start = Number(/\d+/.exec(headers.range ?? '0')![0]);
    return response.writeHead(headers.range ? 206 : 200).end((await readFile(join(directory, url!))).subarray(start));
  });
  const address = `127.0.0.1:${await freePort()}`;
  const [front, storage] = [await startHttpRelay(`http://${address}`), await startHttpRelay(blobs.endpoint)];
  const config = {
    version: '0.1',
    http: { addr: address },
    storage: { filesystem: { rootdirectory: directory } },
    middleware: { storage: [{ name: 'redirect', options: { baseurl: storage.endpoint } }] },
    auth: { token: { realm: `${tokens.endpoint}/token`, service: 'registry', issuer: 'test', rootcertbundle: join(directory, 'ca.pem') } },
  };
  await writeFile(join(directory, 'ca.pem'), cert);
  await writeFile(join(directory, 'config.yml'), JSON.stringify(config));
  const server = spawn('docker-registry', ['serve', join(directory, 'config.yml')], { stdio: 'ignore' });
  const exited = once(server, 'exit');
  await eventually(() => fetch(`http://${address}/`));

  const authorization = async (repository: string): Promise<string> => `Bearer ${await tokenFor(repository, ['pull', 'push'])}`;
  async function send(name: string, method: string, path: string, body?: Buffer, type = 'application/octet-stream'): Promise<Response> {
    const repository = name.split(':')[0]!;
    const headers = { authorization: await authorization(repository), 'content-type': type };
    const response = await fetch(new URL(path, `http://${address}/v2/${repository}/`), { method, headers, body });
    if (!response.ok) throw new Error(`${method} ${path}: ${await response.text()}`);
    return response;
  }
  async function pushBlob(name: string, type: string, bytes: Buffer): Promise<Pushed> {
    const [{ headers }, digest] = [await send(name, 'POST', 'blobs/uploads/'), digestOfBytes(bytes)];
    await send(name, 'PUT', `${headers.get('location')}&digest=${digest}`, bytes);
    return { mediaType: `application/vnd.${type}`, digest, size: bytes.length };
  }
  async function pushManifest(name: string, type: string, fields: object): Promise<Pushed> {
    const mediaType = `application/vnd.${type}`;
    const bytes = Buffer.from(JSON.stringify({ schemaVersion: 2, mediaType, ...fields }));
    await send(name, 'PUT', `manifests/${name.split(':')[1]}`, bytes, mediaType);
    return { mediaType, digest: digestOfBytes(bytes), size: bytes.length };
  }
  return {
    host: new URL(front.endpoint).host,
    front,
    storage,
    authorization,
    async push(name, { layers, env, format = 'oci', architecture = ARCHITECTURE, layerType }) {
      const settings = Buffer.from(JSON.stringify({ os: 'linux', architecture, config: { Env: env } }));
      return pushManifest(name, MEDIA_TYPES[format].manifest, {
        config: await pushBlob(name, MEDIA_TYPES[format].config, settings),
        layers: await Promise.all(layers.map((layer) => pushBlob(name, layerType ?? layerTypeOf(layer, format), layer))),
      });
    },
    pushIndex: (name, manifests, format) => pushManifest(name, MEDIA_TYPES[format].index, { manifests }),
    async stop() {
      server.kill('SIGKILL');
      await exited;
      for (const each of [front, storage, tokens, blobs]) each[Symbol.dispose]();
      await rm(directory, { recursive: true });
    },
  };
}

const layerTypeOf = (layer: Buffer, format: Format): string =>
  format === 'docker'
    ? 'docker.image.rootfs.diff.tar.gzip'
    : `oci.image.layer.v1.tar${layer[0] === 0x1f ? '+gzip' : layer[0] === 0x28 ? '+zstd' : ''}`;

async function listen(listener: RequestListener): Promise<Disposable & { endpoint: string }> {
  const server = createServer(listener).listen(0, '127.0.0.1');
  await once(server, 'listening');
  return {
    endpoint: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    [Symbol.dispose]: () => server.close().closeAllConnections(),
  };
}
