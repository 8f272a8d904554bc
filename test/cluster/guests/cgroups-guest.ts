/** Runs as root in the VM of cgroups.test.ts. With the arguments `run tubo`, it does with control groups what Tubo does. */
import assert from 'node:assert/strict';
import { execSync, spawn } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { setTimeout as delay } from 'node:timers/promises';
import { startContainer } from '../../../services/ecs/keeper/container.ts';
import type { GuestStartOptions } from '../../../services/ecs/keeper/guest.ts';
import { BRIDGE } from '../../../services/ecs/keeper/network.ts';
import { Sandbox } from '../../../services/ecs/keeper/sandbox.ts';
import { openControlGroups } from '../../../services/fuxi/tubo/control-groups.ts';

const sh = (command: string): string => execSync(command, { encoding: 'utf8' }).trim();
const read = (path: string): string => (existsSync(path) ? readFileSync(path, 'utf8').trim() : '');
const startedFile = (pid: number | string): string => `/run/started-${pid}`;

async function until(what: string, holds: () => unknown): Promise<void> {
  for (const endMs = Date.now() + 300_000; !holds(); await delay(1_000)) assert(Date.now() < endMs, `waited in vain for ${what}`);
}

async function actAsTubo(): Promise<void> {
  const service = spawn('sleep', ['infinity'], { detached: true, stdio: 'ignore' });
  // The second time as another Tubo of a local cluster, which begins where the first has moved it.
  await openControlGroups();
  const group = await (await openControlGroups())!.create(spawn('cat').pid!);
  await group.limit({ cpu: 1, memoryMiB: 64 });
  writeFileSync(startedFile(process.pid), String(service.pid));
}

async function restartTubo(): Promise<void> {
  sh('mkdir /etc/feitian && cp /mnt/*.env /etc/feitian && cp /mnt/*.service /etc/systemd/system');
  const services: string[] = [];
  const serviceOfTubo = (): string => read(startedFile(sh('systemctl show -p MainPID --value feitian-tubo')));
  for (const verb of ['start', 'restart', 'kill --kill-who=main --signal=KILL', 'restart']) {
    sh(`systemctl daemon-reload && systemctl ${verb} feitian-tubo`);
    await until(`Tubo after ${verb}`, () => !['', ...services].includes(serviceOfTubo()));
    services.push(serviceOfTubo());
    for (const pid of services) assert.equal(read(`/proc/${pid}/cgroup`), '0::/system.slice/feitian-tubo.service/rest');
    console.log(`after ${verb}, Tubo runs with control groups, and so do its services`);
  }
  sh('systemctl stop feitian-tubo');
}

async function bootContainer(): Promise<void> {
  const [sandbox, device] = [await Sandbox.open(), await open('/dev/vdc')];
  await sandbox.run(['ip', 'link', 'add', BRIDGE, 'up', 'type', 'bridge']);
  sh(`nbdkit --unix ${sandbox.at('nbd')} file /dev/vdc >/dev/null 2>&1`);
  const pair = { private: 'a', public: 'b' };
  await startContainer({
    sandbox,
    machine: { id: 'abcdef012345', name: 'inner', address: '10.99.0.2', keys: [] },
    keys: { host: pair, login: pair },
    boot: { cpu: 0.9, memoryMiB: 256, diskBytes: Number(sh('blockdev --getsize64 /dev/vdc')) },
    disk: { read: async (position: number, length: number) => (await device.read(Buffer.alloc(length), 0, length, position)).buffer },
    serveDisk: async () => sandbox.at('nbd'),
    show: (output: NodeJS.ReadableStream) => output.resume(),
  } as unknown as GuestStartOptions);
  const group = `/sys/fs/cgroup/${sandbox.name}`;
  await until('the systemd of the container', () => existsSync(`${group}/guest/payload/system.slice`));
  assert.match(read(`${group}/guest/payload/cgroup.controllers`), /cpu .*memory .*pids/);
  await until('its services', () => existsSync(`${group}/guest/payload/system.slice/systemd-journald.service/memory.current`));
  sh('systemctl daemon-reload');
  assert.deepEqual([read(`${group}/cpu.max`), read(`${group}/memory.max`)], ['90000 100000', String(256 * 2 ** 20)]);
  await sandbox.close();
  assert.deepEqual([group, sandbox.directory].filter(existsSync), []);
  console.log('a container has controllers, and keeps its limits');
}

async function main(): Promise<void> {
  assert.match(sh('/lib64/ld-linux-x86-64.so.2 --help'), /x86-64-v3 \(supported/);
  for (const trial of [restartTubo, bootContainer])
    await trial().catch((error) => {
      console.error(error, sh('journalctl --no-pager -n 15'));
      process.exitCode = 1;
    });
  process.exit();
}

void (process.argv[2] === 'run' ? actAsTubo() : main());
