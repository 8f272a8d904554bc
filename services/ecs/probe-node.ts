/** Probes which engines (ways to run a guest: KVM, container, emulation) work on this node, and what it lacks for the others. */

import { createHash } from 'node:crypto';
import { access, constants, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { messageOf, succeeds } from '../base/errors.ts';
import { runProgram } from '../base/run-program.ts';
import { type Engine, MIB } from './contract.ts';
import { acceleratorOf, QEMU, V3_MODEL_SUFFIX } from './core/qemu-arguments.ts';
import { USER_NAMESPACE_SETTINGS, whyNoUserNamespaces } from './core/user-namespaces.ts';
import { isRoot, NAMESPACES, TOOLS_PATH } from './keeper/sandbox.ts';
import type { NodeCapabilities } from './keeper-contract.ts';

/** Programs, by the Debian package that has them. */
const PACKAGES = {
  all: {
    'util-linux': ['unshare', 'nsenter', 'setpriv'],
    iproute2: ['ip'],
    nftables: ['nft'],
    slirp4netns: ['slirp4netns'],
    'openssh-client': ['ssh'],
  },
  vm: { 'qemu-system-x86': [QEMU] },
  container: { 'systemd-container': ['systemd-nspawn'], 'libnbd-bin': ['nbdfuse'], e2fsprogs: ['resize2fs'], mount: ['losetup'] },
};
const PROBE_MS_MAX = 5_000;
const run = (command: string, ...args: string[]) => runProgram(command, args, { timeoutMs: PROBE_MS_MAX, env: { PATH: TOOLS_PATH } });

export async function probeNode(): Promise<NodeCapabilities> {
  if (process.platform !== 'linux') {
    const lack = 'VMs and containers need a node with Linux';
    return { lacks: { kvm: lack, container: lack, emulation: lack }, models: {} };
  }
  const [sandbox, vm, container, kvm] = await Promise.all([
    Promise.all([deviceProblem('/dev/net/tun'), namespacesProblem()]),
    packagesProblem({ ...PACKAGES.all, ...PACKAGES.vm }),
    packagesProblem({ ...PACKAGES.all, ...PACKAGES.container }),
    process.arch === 'x64' ? deviceProblem('/dev/kvm') : 'KVM needs an x64 processor',
  ]);
  const devices = isRoot ? await Promise.all(['/dev/fuse', '/dev/loop-control'].map(deviceProblem)) : ['Tubo must run as root'];
  const joinProblems = (...problems: (string | undefined)[]): string | undefined => problems.filter(Boolean).join(', and ') || undefined;
  const lacks = {
    kvm: joinProblems(kvm, vm, ...sandbox) ?? (await kvmProblem()),
    container: joinProblems(...devices, container, ...sandbox),
    emulation: joinProblems(vm, ...sandbox),
  };
  const modelIfAble = async (engine: Engine) => (lacks[engine] ? undefined : await modelOf(engine));
  return { lacks, models: { kvm: await modelIfAble('kvm'), emulation: await modelIfAble('emulation') } };
}

/** The VM model: QEMU's version and the processor. Two nodes with the same model give a guest the same hardware, so it can migrate. */
export async function modelOf(engine: Engine): Promise<string> {
  const version = /\d+\.\d+/.exec((await run(QEMU, '--version')).stdout)?.[0];
  if (engine !== 'kvm') return `QEMU ${version}${V3_MODEL_SUFFIX}`;
  const processor = (await readFile('/proc/cpuinfo', 'utf8')).split('\n\n')[0]!.match(/^(vendor_id|cpu family|model|flags)\s*:.*$/gm);
  return `QEMU ${version}, processor ${createHash('sha256').update(String(processor)).digest('hex').slice(0, 12)}`;
}

async function packagesProblem(packages: Record<string, string[]>): Promise<string | undefined> {
  const isInstalled = (program: string): Promise<boolean> =>
    succeeds(Promise.any(TOOLS_PATH.split(':').map((directory) => access(join(directory, program), constants.X_OK))));
  const missing: string[] = [];
  for (const [name, programs] of Object.entries(packages))
    if ((await Promise.all(programs.map(isInstalled))).includes(false)) missing.push(name);
  return missing.length > 0 ? `programs are missing (on Debian: apt install ${missing.join(' ')})` : undefined;
}

const deviceProblem = (path: string): Promise<string | undefined> =>
  access(path, constants.R_OK | constants.W_OK).then(
    () => undefined,
    ({ code }) => (code === 'ENOENT' ? `there is no ${path}` : `Tubo's user may not use ${path}`),
  );

const namespacesProblem = (): Promise<string | undefined> =>
  run('unshare', ...NAMESPACES, 'true').then(
    () => undefined,
    async (error) =>
      (isRoot ? undefined : whyNoUserNamespaces(await userNamespaceSettings())) ?? `Tubo may not make namespaces (${messageOf(error)})`,
  );

async function userNamespaceSettings(): Promise<Record<string, string | undefined>> {
  const read = (name: string) => readFile(`/proc/sys/${name.replaceAll('.', '/')}`, 'utf8').catch(() => undefined);
  return Object.fromEntries(await Promise.all(Object.keys(USER_NAMESPACE_SETTINGS).map(async (name) => [name, await read(name)])));
}

let hasKvmWorked = false;

async function kvmProblem(): Promise<string | undefined> {
  const problem = hasKvmWorked ? undefined : await bootProblem('kvm');
  hasKvmWorked = problem === undefined;
  return problem && `/dev/kvm does not run a guest (${problem})`;
}

/** A processor runs this loop in milliseconds. A KVM that interprets each instruction needs minutes, and is too slow to boot Linux. */
const BOOT_CODE = [
  ...[0x66, 0xb9, 0x00, 0x00, 0x00, 0x03], // mov ecx, 0x3000000
  ...[0x66, 0x49, 0x75, 0xfc], // again: dec ecx; jnz again
  ...[0xb0, 0x15, 0xe6, 0xf4], // mov al, 21; out 0xf4, al
];

/**
 * Boots a VM that runs a loop and powers itself off, and returns why that failed, if it did. On some virtualized hosts /dev/kvm exists, but guests
 * hang or are far slower than with emulation.
 */
export async function bootProblem(engine: Engine): Promise<string | undefined> {
  const directory = await mkdtemp(join(tmpdir(), 'feitian-probe-'));
  // The BIOS does not boot much smaller disks.
  const sector = Buffer.alloc(MIB);
  sector.set(BOOT_CODE);
  sector.set([0x55, 0xaa], 510);
  const filename = join(directory, 'disk');
  try {
    await writeFile(filename, sector);
    await run(
      QEMU,
      ...['-nodefaults', '-display', 'none', '-m', '16', '-no-reboot', ...acceleratorOf({ engine })],
      ...['-blockdev', JSON.stringify({ driver: 'file', 'node-name': 'disk', filename }), '-device', 'virtio-blk-pci,drive=disk'],
      ...['-device', 'isa-debug-exit,iobase=0xf4'],
    );
    return 'it ended before it had booted';
  } catch (error) {
    // QEMU exits with twice the written value, plus 1.
    return ((error as Error).cause as { code?: unknown } | undefined)?.code === 43 ? undefined : messageOf(error);
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}
