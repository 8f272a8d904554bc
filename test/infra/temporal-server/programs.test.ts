import { execFileSync } from 'node:child_process';
import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { beforeEach, describe, expect, it } from 'vitest';
import { ensureServerPrograms } from '../../../infra/setup/temporal-server.ts';
import { listenAt } from '../../../services/base/listen-at.ts';
import { lacksLinux } from '../../helpers/requirements.ts';

const ARCHIVE = `temporal_1.40.2_linux_${process.arch.replace('x64', 'amd64')}.tar.gz`;
const NAMES = ['temporal-server', 'temporal-sql-tool'];

describe.skipIf(lacksLinux())("Temporal's programs", () => {
  let dir: string;
  let env: Record<string, string>;
  let requests: string[];
  const script = (path: string, text: string): Promise<void> => writeFile(join(dir, path), `#!/bin/sh\n${text}\n`, { mode: 0o755 });

  beforeEach(async () => {
    dir = await mkdtemp(join(tmpdir(), 'feitian-test-release-'));
    requests = [];
    await mkdir(join(dir, 'bin'));
    await script('bin/go', 'echo no compiler; exit 1');
    for (const name of NAMES) await script(name, 'echo temporal version 1.40.2');
    execFileSync('sh', ['-c', `tar czf ${ARCHIVE} ${NAMES.join(' ')} && sha256sum temporal* >checksums.txt`], { cwd: dir });
    const mirror = createServer(async ({ url }, response) => {
      requests.push(url!);
      response.end(await readFile(join(dir, basename(url!))));
    });
    env = { XDG_CACHE_HOME: dir, PATH: join(dir, 'bin'), FEITIAN_TEMPORAL_RELEASES: `http://${await listenAt(mirror, '127.0.0.1:0')}` };
    return async () => {
      mirror.close();
      await rm(dir, { recursive: true });
    };
  });

  it('are downloaded once, also if PATH has another version', async () => {
    await script('bin/temporal-server', 'echo temporal version 1.41.0');
    await ensureServerPrograms('1.40.2', env);
    expect((await ensureServerPrograms('1.40.2', env)).server).toBe(join(dir, 'feitian/temporal-server/1.40.2/temporal-server'));
    expect(requests).toEqual(['checksums.txt', ARCHIVE].map((name) => `/temporal/releases/download/v1.40.2/${name}`));
  });

  it('are taken from PATH', async () => {
    expect((await ensureServerPrograms('1.40.2', { ...env, PATH: `${dir}:${env.PATH}` })).sqlTool).toBe(join(dir, 'temporal-sql-tool'));
    expect(requests).toEqual([]);
  });

  it('are not taken from a damaged archive, and the error lists what was tried', async () => {
    await writeFile(join(dir, ARCHIVE), '\0', { flag: 'a' });
    await expect(ensureServerPrograms('1.40.2', env)).rejects.toThrow(
      /SHA-256 checksum.*\n.*go install.*no compiler\nPut exactly this version/,
    );
    expect(await readdir(join(dir, 'feitian'))).toEqual([]);
  });
});
