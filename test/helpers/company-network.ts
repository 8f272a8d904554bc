/** A Git server with a private certificate, whose name only a proxy with a login can resolve. */
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { certificateFor } from './certificate.ts';
import { startGitServer } from './git-server.ts';
import { startHttpProxy } from './http-proxy.ts';
import type { Files } from './repositories.ts';

const NAME = 'git.test';

export type CompanyNetwork = Awaited<ReturnType<typeof startCompanyNetwork>>;

export async function startCompanyNetwork() {
  const certificate = await certificateFor(NAME);
  const server = await startGitServer({ certificate });
  const proxy = await startHttpProxy({ hasTunnels: true });
  // A sandbox can't read this directory.
  const directory = await mkdtemp(join(tmpdir(), 'feitian-test-'));
  const authority = join(directory, 'authority.pem');
  await writeFile(authority, certificate.cert);
  return {
    proxy,
    /** The variables of a host. Git itself reads neither of them. */
    variables: { HTTP_PROXY: proxy.url, NODE_EXTRA_CA_CERTS: authority },
    async addRepository(files: Files) {
      const repository = await server.addRepository(files);
      return { ...repository, url: repository.url.replace('127.0.0.1', NAME) };
    },
    async stop(): Promise<void> {
      proxy.stop();
      await server.stop();
      await rm(directory, { recursive: true, force: true });
    },
  };
}
