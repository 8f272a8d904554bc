/** Boots the image of `ecs image build` under emulation, and runs cgroups-guest.ts on its systemd and its cgroup v2. Needs x64, QEMU and mmdebstrap. */
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { copyFile, mkdir, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { test } from 'vitest';
import { buildDebian } from '../../../infra/images/build-debian.ts';
import { inWorkspace } from '../../../infra/images/workspace.ts';
import { roleUnit } from '../../../infra/systemd/units.ts';
import { acceleratorOf, QEMU } from '../../../services/ecs/core/qemu-arguments.ts';
import { lacks } from '../../helpers/requirements.ts';

const PACKAGES = ['systemd-container', 'libnbd-bin', 'fuse3', 'nbdkit', 'libatomic1'];
const COMMAND = 'mount /dev/vdb /mnt && /mnt/node /mnt/guest.cjs; echo "exit code $?."\n';

test.skipIf(lacks('qemu-system-x86_64') || lacks('mmdebstrap'))(
  'a container and Tubo get their controllers on cgroup v2',
  { timeout: 3_600_000 },
  () => {
    return inWorkspace(async (workspace) => {
      const image = process.env.FEITIAN_TEST_IMAGE ?? (await buildDebian({ suite: 'bookworm', include: PACKAGES }, workspace));
      const [files, programs] = [join(workspace.directory, 'files'), join(workspace.directory, 'programs.raw')];
      await mkdir(files);
      await copyFile(process.execPath, join(files, 'node'));
      const guest = fileURLToPath(new URL('cgroups-guest.ts', import.meta.url));
      execFileSync('npx', ['--no-install', 'esbuild', guest, '--bundle', '--platform=node', `--outfile=${join(files, 'guest.cjs')}`]);
      const facts = { feitian: ['/mnt/node', '/mnt/guest.cjs'], user: 'root', workingDirectory: '/', directories: [], settings: {} };
      for (const { path, text } of roleUnit(['tubo'], facts).files)
        await writeFile(join(files, basename(path)), text.replace(/^WatchdogSec=.*/m, ''));
      execFileSync('mke2fs', ['-q', '-t', 'ext4', '-d', files, programs, '300M']);
      // The third disk is that of the container.
      const drives = [image, programs, image].flatMap((file) => ['-drive', `file=${file},format=raw,if=virtio,snapshot=on`]);
      const machine = ['-nodefaults', '-display', 'none', '-m', '1536', '-serial', 'stdio', '-device', 'virtio-rng-pci'];
      const qemu = spawn(QEMU, [...machine, ...acceleratorOf({ engine: 'emulation' }), ...drives], { stdio: ['pipe', 'pipe', 'inherit'] });
      try {
        let [output, hasTyped] = ['', false];
        for await (const chunk of qemu.stdout) {
          output += chunk;
          process.stdout.write(chunk);
          if (/exit code \d+\./.test(output)) break;
          if (hasTyped || !/root@\S+# /.test(output)) continue;
          [output, hasTyped] = ['', true];
          qemu.stdin.write(COMMAND);
        }
        assert(output.includes('exit code 0.'), 'the trial in the machine has failed');
      } finally {
        qemu.kill('SIGKILL');
      }
    });
  },
);
