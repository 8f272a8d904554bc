import { execSync } from 'node:child_process';
import { chmodSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { silentLogger } from '../../../services/base/log.ts';
import type { BatchRequest } from '../../../services/fuxi/batch-contract.ts';
import { BackgroundInstaller } from '../../../services/fuxi/tubo/background-installer.ts';
import { ContainerInstaller } from '../../../services/fuxi/tubo/container-installer.ts';
import { provideLibraries } from '../../../services/fuxi/tubo/provide-libraries.ts';
import { openSandbox } from '../../../services/fuxi/tubo/sandbox.ts';
import { Libraries } from '../../../services/libraries/client.ts';
import { startPanguCluster } from '../../helpers/pangu-cluster.ts';
import { lacks, lacksRoot } from '../../helpers/requirements.ts';
import { downloadInstallers, serveIndex, wheel, writeFiles } from './tiny-packages.ts';

test.skipIf(lacksRoot())(
  'in a sandbox, uv installs a package from an index whose login is in .netrc, which is compiled in the background',
  { timeout: 300_000 },
  async ({ skip }) => {
    // Inside a sandbox, programs have a /tmp of their own.
    const root = mkdtempSync('/var/tmp/feitian-test-sandboxed-project-');
    onTestFinished(() => rmSync(root, { recursive: true }));
    chmodSync(root, 0o755);
    if (lacks('pip with a registry', downloadInstallers(join(root, 'tools')))) skip();
    const cluster = await startPanguCluster({ nodes: [{ id: 'n1', rack: 'r1' }] });
    onTestFinished(() => cluster.stop());
    const sandbox = await openSandbox(root);
    onTestFinished(() => sandbox.close());
    const index = await serveIndex(wheel('secret', '1.0'), 'node:s3cret');
    onTestFinished(index.stop);

    const [home, directory, logFile] = [join(root, 'home'), join(root, 'container'), join(root, 'log')];
    writeFiles(home, { '.netrc': 'machine 127.0.0.1 login node password s3cret\n' });
    chmodSync(home, 0o700);
    writeFiles(join(directory, 'work'), {
      'pyproject.toml': `project = { name = "shop", version = "1", dependencies = ["secret"], scripts.shop = "shop:main" }
build-system = { requires = ["uv_build"], build-backend = "uv_build" }
tool.uv.index = [{ url = "${index.url.replace('node:s3cret@', '')}", default = true }]`,
      'src/shop/__init__.py': 'def main(): print(__file__)',
    });
    const env = { HOME: home, PATH: `${root}/tools/bin:/usr/bin:/bin` };
    const libraries = new Libraries({
      directory: join(root, 'libraries'),
      pangu: cluster.pangu,
      nuwa: cluster.cluster.nuwa,
      log: silentLogger,
      env,
      background: new BackgroundInstaller(sandbox.backgroundUid),
    });
    const [user, { signal }] = [sandbox.next(new Set()), new AbortController()];
    const installer = new ContainerInstaller({ env, sandbox: user, memoryMiB: 256, logFile, signal });
    const request = { job: {}, program: { kind: 'command' }, libraries: { files: true } } as unknown as BatchRequest;
    const provided = await provideLibraries(request, { directory, libraries, installer, signal }).finally(() => installer.close());

    expect(readFileSync(logFile, 'utf8')).not.toContain('feitian:');
    const printed = execSync('secret; shop', { uid: user.uid, gid: user.uid, cwd: '/', env: provided!.env, encoding: 'utf8' });
    expect(printed).toBe(`1.0\n${directory}/work/src/shop/__init__.py\n`);

    await libraries.idle();
    const asUser = { uid: user.uid, gid: user.uid, cwd: '/', env: provided!.env, encoding: 'utf8' } as const;
    expect(execSync("python3 -v -c 'import secret' 2>&1", asUser)).toMatch(/code object from .*secret\/__pycache__/);
    expect(execSync('find "$PYTHONPATH" -writable -o ! -user root', asUser)).toBe('');
  },
);
