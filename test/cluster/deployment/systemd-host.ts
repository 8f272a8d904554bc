/**
 * A host with its own network, host name, `/etc`, `/var/lib` and `/run`, and a real systemd. That is one for a user, so that it boots nothing of the real
 * host. Needs root on Linux.
 */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { sendSignal } from '../../../services/base/process.ts';
import { HIERARCHIES } from '../../helpers/host-bridge.ts';
import { ip } from '../../helpers/test-host.ts';
import { COMMAND } from '../../infra/feitian.ts';
import { until } from '../../services/rds/hosts.ts';

/** `$1`: the directory of the host. `$2`: its name. */
const BOOT = `set -e
hostname "$2"
for each in etc var/lib; do mount -t overlay overlay -o "lowerdir=/$each,upperdir=$1/$each,workdir=$1/work/$each" "/$each"; done
mount --bind "$1/units" /etc/systemd/system
mount -t tmpfs tmpfs /run
mkdir -p /run/systemd/system /run/user/0
exec /lib/systemd/systemd --user --unit=multi-user.target`;

export class SystemdHost {
  readonly number: number;
  /** What it writes to `/etc` and `/var/lib` is below this directory. */
  readonly dir: string;
  readonly #name: string;
  readonly #env: Record<string, string>;
  #systemd: ChildProcess | undefined;

  constructor(number: number, place: string, bridge: string) {
    this.number = number;
    this.dir = join(place, `m${number}`);
    this.#name = `${bridge}-${number}`;
    for (const path of ['etc/feitian', 'var/lib', 'work/etc', 'work/var/lib', 'units/service.d', 'bin'])
      mkdirSync(join(this.dir, path), { recursive: true });
    const write = (path: string, text: string): void =>
      writeFileSync(join(this.dir, path), text, { mode: path.startsWith('bin') ? 0o755 : 0o644 });
    write('units/multi-user.target', '[Unit]\n');
    write('units/service.d/log.conf', `[Service]\nStandardOutput=append:${this.dir}/log\n`);
    write('bin/feitian', `#!/bin/sh\nexec "${process.execPath}" "${COMMAND}" "$@"\n`);
    write('bin/systemctl', '#!/bin/sh\nexec /bin/systemctl --user "$@"\n');
    const config = join(this.dir, 'config');
    const units = ['/etc/systemd/system', `${config}/systemd/user`, '/usr/lib/systemd/user'].join(':');
    this.#env = {
      PATH: `${this.dir}/bin:${process.env.PATH}`,
      HOME: process.env.HOME!,
      N: `${number}`,
      XDG_RUNTIME_DIR: '/run/user/0',
      XDG_CONFIG_HOME: config,
      SYSTEMD_UNIT_PATH: units,
    };
    ip('netns', 'add', this.#name);
    ip('link', 'add', this.#name, 'master', bridge, 'type', 'veth', 'peer', 'name', 'eth0', 'netns', this.#name);
    ip('-n', this.#name, 'address', 'add', `10.77.0.${number}/24`, 'dev', 'eth0');
    for (const device of ['lo', 'eth0']) ip('-n', this.#name, 'link', 'set', device, 'up');
  }

  async boot(): Promise<void> {
    ip('link', 'set', this.#name, 'up');
    const groups = HIERARCHIES.map((path) => `mkdir -p ${path}/${this.#name} && echo $$ >${path}/${this.#name}/cgroup.procs`).join('; ');
    const enter = `${groups}; exec nsenter --net=/run/netns/${this.#name} unshare --mount --uts sh -c "$0" boot "$@"`;
    this.#systemd = spawn('sh', ['-c', enter, BOOT, this.dir, `m${this.number}`], {
      env: this.#env,
      stdio: ['ignore', 'ignore', 'inherit'],
      detached: true,
    });
    await until(
      'systemd',
      async () => readFileSync(`/proc/${this.#systemd!.pid}/comm`, 'utf8') === 'systemd\n' && this.type('systemctl show -p Version'),
    );
  }

  /** @returns what the commands print. Rejects if one fails. */
  async type(commands: string): Promise<string> {
    const args = ['--target', `${this.#systemd!.pid}`, '--mount', '--net', '--uts', 'bash', '-ec', commands];
    return (await promisify(execFile)('nsenter', args, { env: this.#env })).stdout;
  }

  /** systemd stops all units in their order. @returns the processes that are left */
  async powerOff(): Promise<number[]> {
    this.#systemd!.kill('SIGTERM');
    await once(this.#systemd!, 'exit');
    const left = this.#pids();
    this.losePower();
    return left;
  }

  losePower(): void {
    ip('link', 'set', this.#name, 'down');
    while (this.#pids().filter((pid) => sendSignal(pid, 'SIGKILL')).length > 0);
  }

  #pids(): number[] {
    return ip('netns', 'pids', this.#name).split('\n').filter(Boolean).map(Number);
  }
}
