/** A Git server on this host: Git's own `http-backend` behind an HTTP server, with logins. */
import { spawn } from 'node:child_process';
import { EventEmitter, once } from 'node:events';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { createServer as createSecureServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { setTimeout as delay } from 'node:timers/promises';
import { newId } from '../../services/base/ids.ts';
import type { Certificate } from './certificate.ts';
import { git } from './git.ts';
import type { Files } from './repositories.ts';

export interface ServedRepository {
  name: string;
  url: string;
  /** Its working tree, on the branch `main`. */
  directory: string;
  /** A text that begins with `#!` is executable. @returns the hash of the commit */
  commit(files?: Files): Promise<string>;
  /** With its submodules. */
  clone(): Promise<string>;
}

export type GitServer = Awaited<ReturnType<typeof startGitServer>>;

export interface GitServerOptions {
  /** With it, the server speaks HTTPS. */
  certificate?: Certificate;
  /** How long the server is silent before it sends a pack. */
  packMs?: number;
}

export async function startGitServer({ certificate, packMs = 0 }: GitServerOptions = {}) {
  const root = await mkdtemp(join(tmpdir(), 'feitian-git-'));
  const logins = new Map<string, string | undefined>();
  const requests: { repository: string; login: string | undefined; isDownload: boolean }[] = [];
  const events = new EventEmitter();
  let holdsNext = false;

  async function answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { pathname, search } = new URL(request.url ?? '', 'http://git');
    const repository = pathname.split('/')[1] ?? '';
    const { authorization } = request.headers;
    const login = authorization && String(Buffer.from(authorization.replace('Basic ', ''), 'base64'));
    const body = await buffer(request);
    const isDownload = body.includes('command=fetch');
    requests.push({ repository, login, isDownload });
    const wanted = logins.get(repository);
    if (wanted !== undefined && login !== wanted) return void response.writeHead(401, { 'www-authenticate': 'Basic realm="git"' }).end();
    if (isDownload && holdsNext) {
      holdsNext = false;
      return void events.emit('held');
    }
    if (isDownload) await delay(packMs);
    const env = {
      PATH: process.env.PATH,
      GIT_PROJECT_ROOT: root,
      GIT_HTTP_EXPORT_ALL: '1',
      GIT_PROTOCOL: request.headers['git-protocol']?.toString(),
      REQUEST_METHOD: request.method,
      PATH_INFO: pathname,
      QUERY_STRING: search.slice(1),
      CONTENT_TYPE: request.headers['content-type'],
      HTTP_CONTENT_ENCODING: request.headers['content-encoding'],
    };
    const backend = spawn('git', ['http-backend'], { env, stdio: ['pipe', 'pipe', 'ignore'] });
    backend.stdin.on('error', () => {}).end(body);
    const output = await buffer(backend.stdout);
    const end = output.indexOf('\r\n\r\n');
    const lines = String(output.subarray(0, end)).split('\r\n');
    const { Status: status = '200', ...headers } = Object.fromEntries(lines.map((line) => line.split(': ')));
    response.writeHead(Number.parseInt(status, 10), headers).end(output.subarray(end + 4));
  }

  const server = certificate ? createSecureServer(certificate) : createServer();
  server.on('request', (request, response) => void answer(request, response).catch(() => response.destroy()));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const origin = `${certificate ? 'https' : 'http'}://127.0.0.1:${(server.address() as AddressInfo).port}`;

  /** @param login the `user:password` without which it can't be read */
  async function addRepository(files: Files, login?: string): Promise<ServedRepository> {
    const name = newId('r');
    const directory = join(root, name);
    logins.set(name, login);
    git(root, 'init', '--initial-branch=main', name);
    async function commit(changed: Files = {}): Promise<string> {
      for (const [path, content] of Object.entries(changed)) await writeOrRemove(join(directory, path), content);
      git(directory, 'add', '--force', '--all');
      git(directory, 'commit', '--allow-empty', '--message', 'all');
      return git(directory, 'rev-parse', 'HEAD').trim();
    }
    async function clone(): Promise<string> {
      const copy = await mkdtemp(join(root, 'clone-'));
      git(root, 'clone', '--recurse-submodules', directory, copy);
      return copy;
    }
    await commit(files);
    return { name, url: `${origin}/${name}`, directory, commit, clone };
  }

  return {
    origin,
    requests,
    addRepository,
    /** The next download gets no answer. Resolves when it has been asked for. */
    async holdNextDownload(): Promise<void> {
      holdsNext = true;
      await once(events, 'held');
    },
    async stop(): Promise<void> {
      server.close();
      server.closeAllConnections();
      await rm(root, { recursive: true, force: true });
    },
  };
}

async function writeOrRemove(path: string, content: Files[string]): Promise<void> {
  if (content === null) return await rm(path, { force: true });
  const text = typeof content === 'string' ? content : JSON.stringify(content, undefined, 2);
  await mkdir(dirname(path), { recursive: true });
  await writeFile(path, text, { mode: text.startsWith('#!') ? 0o755 : 0o644 });
}
