/**
 * A fresh Debian host that boots with its own systemd. It has nothing of this computer but Node, and the authorities that downloads may need. Its
 * `eth0` leads to the other hosts, and its `tap0` to this computer's network. Needs root on Debian.
 */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, realpathSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { cacheDirectory } from '../../infra/setup/cache-directory.ts';
import { eventually } from './eventually.ts';
import { HIERARCHIES } from './host-bridge.ts';
import { lacks, lacksRoot } from './requirements.ts';
import { ip } from './test-host.ts';

export type Debian = 'bookworm' | 'trixie';

export const lacksStockHosts = (): boolean =>
  lacksRoot() || ['mmdebstrap', 'systemd-nspawn', 'slirp4netns', 'ip'].some((program) => lacks(program));

/** Where a host reaches this computer's 127.0.0.1. */
export const COMPUTER_ADDRESS = '10.0.2.2';

const AUTHORITIES = '/etc/ssl/certs/ca-certificates.crt';
const TRUST = { NODE_EXTRA_CA_CERTS: '/opt/authorities.crt', SSL_CERT_FILE: '/opt/authorities.crt', PIP_CERT: '/opt/authorities.crt' };

async function run(command: string, ...args: string[]): Promise<string> {
  try {
    return (await promisify(execFile)(command, args, { maxBuffer: 2 ** 28 })).stdout;
  } catch (error) {
    const { stdout, stderr } = error as { stdout: string; stderr: string };
    throw new Error(`${args.at(-1)}\n${stdout}${stderr}`);
  }
}

/** The files of a minimal installation, which are kept in the cache. */
export async function stockRoot(debian: Debian): Promise<string> {
  const root = join(await cacheDirectory(), 'test-roots', debian);
  if (existsSync(root)) return root;
  const staging = `${root}.${process.pid}`;
  mkdirSync(dirname(root), { recursive: true });
  await run('mmdebstrap', '--quiet', '--variant=important', '--include=systemd,systemd-sysv,dbus', debian, staging);
  const npm = dirname(dirname(realpathSync((await run('sh', '-c', 'command -v npm')).trim())));
  mkdirSync(join(staging, 'usr/local/lib/node_modules'), { recursive: true });
  await run('cp', '-a', npm, join(staging, 'usr/local/lib/node_modules/npm'));
  await run('cp', process.execPath, join(staging, 'usr/local/bin/node'));
  for (const name of ['npm', 'npx'])
    await run('ln', '-s', `../lib/node_modules/npm/bin/${name}-cli.js`, `${staging}/usr/local/bin/${name}`);
  renameSync(staging, root);
  return root;
}

export class StockHost {
  readonly name: string;
  readonly address: string;
  readonly root: string;
  /** Added to the environment of every command. */
  readonly env: Record<string, string> = { ...TRUST };
  readonly #id: string;
  readonly #bridge: string;
  #nspawn: ChildProcess | undefined;
  #uplink: ChildProcess | undefined;
  #systemdPid = '';

  constructor(number: number, dir: string, bridge: string) {
    this.name = `m${number}`;
    this.address = `10.77.0.${number}`;
    this.root = join(dir, this.name);
    this.#id = `${bridge}-${number}`;
    this.#bridge = bridge;
  }

  /** `image`: the root of a stock installation, or of a host that is off. */
  async installFrom(image: string): Promise<void> {
    await run('cp', '-a', image, this.root);
    rmSync(join(this.root, 'etc/resolv.conf'), { force: true });
    this.write('/etc/resolv.conf', 'nameserver 10.0.2.3\n');
    this.write('/etc/hostname', `${this.name}\n`);
    this.write('/etc/hosts', `127.0.0.1 localhost\n127.0.1.1 ${this.name}\n`);
    this.write(TRUST.SSL_CERT_FILE, readFileSync(process.env.SSL_CERT_FILE ?? AUTHORITIES));
  }

  /** Mounts a small disk, before a boot. */
  async addDisk(path: string, size: string): Promise<void> {
    const script = `truncate -s ${size} "$0"; mkfs.ext4 -q -m 0 -E lazy_journal_init=1 "$0"; mkdir -p "$1"; mount -o loop "$0" "$1"`;
    await run('sh', '-ec', script, `${this.root}.img`, join(this.root, path));
  }

  write(path: string, content: string | Buffer): void {
    mkdirSync(dirname(join(this.root, path)), { recursive: true });
    writeFileSync(join(this.root, path), content);
  }

  async boot(): Promise<void> {
    const id = this.#id;
    ip('netns', 'add', id);
    ip('link', 'add', id, 'up', 'master', this.#bridge, 'type', 'veth', 'peer', 'name', 'eth0', 'netns', id);
    ip('-n', id, 'address', 'add', `${this.address}/24`, 'dev', 'eth0');
    for (const device of ['lo', 'eth0']) ip('-n', id, 'link', 'set', device, 'up');
    await this.connect();
    // systemd takes over the control group in which it starts, so it gets one of its own.
    const enter = HIERARCHIES.map((path) => `mkdir -p ${path}/${id} && echo $$ >${path}/${id}/cgroup.procs`).join('; ');
    const options = `--boot --machine ${id} --register=no --keep-unit --console=passive --resolv-conf=off --link-journal=no`;
    const network = `--network-namespace-path /run/netns/${id} --capability CAP_NET_ADMIN`;
    const nspawn = `${enter}; exec systemd-nspawn --quiet --directory "$0" ${options} ${network}`;
    this.#nspawn = spawn('sh', ['-c', nspawn, this.root], { stdio: ['ignore', 'ignore', 'inherit'], detached: true });
    await eventually(async () => {
      this.#systemdPid = (await run('pgrep', '-P', `${this.#nspawn!.pid}`, '-x', 'systemd')).trim();
      await this.type('systemctl is-active multi-user.target');
    }, 120_000);
  }

  /** Gives the host its way to downloads. */
  async connect(): Promise<void> {
    const args = ['--configure', '--mtu=65520', '--ready-fd=3', '--exit-fd=4', '--netns-type=path', `/run/netns/${this.#id}`, 'tap0'];
    this.#uplink = spawn('slirp4netns', args, { stdio: ['ignore', 'ignore', 'ignore', 'pipe', 'pipe'] });
    await once(this.#uplink.stdio[3]!, 'data');
  }

  async disconnect(): Promise<void> {
    if (this.#uplink?.kill()) await once(this.#uplink, 'exit');
    this.#uplink = undefined;
  }

  /** Runs commands in a login shell. @returns what they print. Rejects if one fails. */
  type(commands: string, user = 'root'): Promise<string> {
    const exports = Object.entries(this.env).map(([name, value]) => `export ${name}='${value}'\n`);
    const shell = ['/usr/sbin/runuser', '--login', user, '--command', `set -eo pipefail\n${exports.join('')}${commands}`];
    return run('nsenter', '--target', this.#systemdPid, '--all', '/usr/bin/env', '-i', ...shell);
  }

  /** With `SIGKILL`, it loses power. */
  async powerOff(signal: 'SIGTERM' | 'SIGKILL' = 'SIGTERM'): Promise<void> {
    const nspawn = this.#nspawn;
    if (!nspawn) return;
    this.#nspawn = undefined;
    if (nspawn.exitCode === null) {
      process.kill(signal === 'SIGKILL' && this.#systemdPid ? Number(this.#systemdPid) : nspawn.pid!, signal);
      await once(nspawn, 'exit');
    }
    await this.disconnect();
    ip('link', 'del', this.#id);
    ip('netns', 'del', this.#id);
    for (const path of HIERARCHIES) await eventually(() => run('find', join(path, this.#id), '-depth', '-type', 'd', '-delete'));
  }
}
