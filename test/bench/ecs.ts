import { spawn } from 'node:child_process';
import { randomBytes, randomInt } from 'node:crypto';
import { once } from 'node:events';
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePort } from '../../infra/setup/ports.ts';
import { runProgram } from '../../services/base/run-program.ts';
import { Guests, Keepers } from '../../services/ecs/client.ts';
import { DISK_CHUNK_BYTES, MIB } from '../../services/ecs/contract.ts';
import { probeNode } from '../../services/ecs/probe-node.ts';
import { openCluster, type TestCluster } from '../helpers/cluster.ts';
import { feitian } from '../infra/feitian.ts';
import { addDebian } from '../services/ecs/debian.ts';
import type { BenchOptions, Row } from './main.ts';

/**
 * The time until a container or VM accepts a login, beside systemd-nspawn with the same files on a local disk. And 4 KiB reads and writes in the guest, with O_DIRECT,
 * beside Pangu's own client on a file of the same kind. Both sync each write on three replicas. It needs root; with KVM it measures a vm too.
 */
const FILE_BYTES = 128 * MIB;
const BLOCK = 4_096;
const DEPTHS = [1, 16];

/** Arguments: the operation, the number of processes, and seconds. Each process prints how many requests it has made. */
const GUEST_LOAD = `use Fcntl; ($op, $depth, $seconds) = @ARGV;
for (1 .. $depth) { next if fork;
  sysopen F, "/root/load", O_RDWR | O_DIRECT or die; $buffer = "x" x ${4 * BLOCK}; $buffer .= "y"; $aligned = -unpack("J", pack "p", $buffer) % ${BLOCK};
  $SIG{ALRM} = sub { $over = 1 }; alarm $seconds;
  until ($over) { sysseek F, ${BLOCK} * int rand ${FILE_BYTES / BLOCK}, 0;
    ${BLOCK} == ($op eq "read" ? sysread F, $buffer, ${BLOCK}, $aligned : syswrite F, $buffer, ${BLOCK}, $aligned) or die $!; $count++ }
  print "$count\\n"; exit }
1 while wait > 0`;

const median = (values: number[]): number => values.toSorted((a, b) => a - b)[values.length >> 1]!;
const execute = (command: string, ...args: string[]) => runProgram(command, args, { timeoutMs: 600_000 });

async function seconds(work: () => Promise<unknown>): Promise<number> {
  const beganMs = performance.now();
  await work();
  return (performance.now() - beganMs) / 1_000;
}

export async function run({ quick, say, rounds = quick ? 1 : 5, only = 'start,disk' }: BenchOptions): Promise<Row[]> {
  const { lacks } = await probeNode();
  if (lacks.container) throw new Error(`this needs containers: ${lacks.container}`);
  if (lacks.kvm) say(`no vm is measured, since ${lacks.kvm}`);
  const cluster = await openCluster({ nodes: 3, racks: 3, cpuPerNode: 2 });
  const ecs = async (...args: string[]): Promise<string> => {
    const { code, stdout, stderr } = await feitian(['ecs', ...args], { FEITIAN_DIR: cluster.dir });
    if (code !== 0) throw new Error(stderr);
    return stdout;
  };
  const rows: Row[] = [];
  try {
    say('making the image');
    await addDebian(cluster);
    for (const kind of lacks.kvm ? ['container'] : ['container', 'vm']) {
      const bench = { cluster, ecs, kind, rounds, say };
      if (only.includes('start')) rows.push(await compareStarts(bench));
      if (only.includes('disk')) rows.push(...(await compareDisks(bench, quick ? 3 : 5)));
    }
  } finally {
    await cluster.stop();
  }
  return rows;
}

interface Bench extends Pick<BenchOptions, 'say'> {
  cluster: TestCluster;
  ecs(...args: string[]): Promise<string>;
  kind: string;
  rounds: number;
}

async function compareStarts({ cluster, ecs, kind, rounds, say }: Bench): Promise<Row> {
  const directory = await mkdtemp(join(tmpdir(), 'feitian-bench-'));
  const times = { create: [] as number[], start: [] as number[], boot: [] as number[], peer: [] as number[] };
  try {
    await preparePeer(ecs, directory);
    for (let round = 1; round <= rounds; round++) {
      say(`${kind}: starts, round ${round}`);
      times.create.push(await seconds(() => ecs('create', 'bench', `--${kind}`)));
      await ecs('stop', 'bench');
      times.start.push(await seconds(() => ecs('start', 'bench')));
      const ready = Date.now();
      const { boot } = (await new Keepers(cluster).status(await new Guests(cluster.nuwa).get('bench')))!;
      times.boot.push((ready - boot!.atMs) / 1_000);
      await ecs('remove', 'bench', '--force');
      times.peer.push(await startPeer(directory));
    }
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
  const [create, start, boot, peer] = Object.values(times).map(median) as [number, number, number, number];
  const figures = { 'ecs create, s': create, 'ecs start, s': start, 'of that from the boot on, s': boot, 'systemd-nspawn, s': peer };
  return { what: `${kind}: until a login works`, figures: { ...figures, 'create / systemd-nspawn': create / peer } };
}

/** Unpacks the disk of a container that has booted once, with a key of ours. */
async function preparePeer(ecs: Bench['ecs'], directory: string): Promise<void> {
  const [key, disk, root] = ['id', 'disk.raw', 'root'].map((name) => join(directory, name)) as [string, string, string];
  await execute('ssh-keygen', '-q', '-t', 'ed25519', '-N', '', '-f', key);
  await ecs('create', 'peer', '--container', '--key', `${key}.pub`);
  await ecs('ssh', 'peer', '--', 'systemctl mask systemd-networkd.service systemd-networkd.socket');
  await ecs('stop', 'peer');
  await ecs('export', 'peer', disk);
  await ecs('remove', 'peer');
  await mkdir(root);
  await execute('debugfs', '-R', `rdump / ${root}`, disk);
}

/** It shares the host's network, and listens on 127.0.0.1. @returns seconds until a login works */
async function startPeer(directory: string): Promise<number> {
  const [root, port] = [join(directory, 'root'), await freePort()];
  await execute('sh', '-c', `echo "ListenAddress 127.0.0.1:${port}" >"$1/etc/ssh/sshd_config.d/port.conf"`, 'sh', root);
  const options = ['--quiet', '--register=no', '--keep-unit', '--link-journal=no', '--console=pipe', '--boot', '--directory', root];
  const login = ['-F', 'none', '-i', join(directory, 'id'), '-o', 'StrictHostKeyChecking=no', '-o', 'UserKnownHostsFile=/dev/null'];
  const nspawn = spawn('systemd-nspawn', [...options, 'cloud-init=disabled'], { stdio: 'ignore' });
  const ended = once(nspawn, 'exit');
  try {
    return await seconds(async () => {
      const ssh = () => execute('ssh', ...login, '-o', 'KexAlgorithms=^curve25519-sha256', `ssh://root@127.0.0.1:${port}`, 'true');
      while (!(await ssh().catch(() => new Promise((resolve) => setTimeout(resolve, 50)))))
        if (nspawn.exitCode !== null) throw new Error('systemd-nspawn has ended');
    });
  } finally {
    nspawn.kill();
    await ended;
  }
}

async function compareDisks({ cluster, ecs, kind, rounds, say }: Bench, length: number): Promise<Row[]> {
  await ecs('create', 'disk', `--${kind}`, '--cpu', '2');
  await ecs('ssh', 'disk', '--', `head -c ${FILE_BYTES} /dev/urandom >load; sync -f /; cat >load.pl <<'END'\n${GUEST_LOAD}\nEND`);
  const { node } = await new Guests(cluster.nuwa).get('disk');
  const file = await cluster.pangu.open(`/bench-${kind}`, 'wx', { kind: 'random', chunkBytes: DISK_CHUNK_BYTES, preferNode: node });
  for (let at = 0; at < FILE_BYTES; at += MIB) await file.pwrite(at, randomBytes(MIB));
  const block = randomBytes(BLOCK);

  const inGuest = async (operation: string, depth: number): Promise<number> => {
    const counts = (await ecs('ssh', 'disk', '--', `perl load.pl ${operation} ${depth} ${length}`)).trim().split('\n');
    if (counts.length !== depth) throw new Error('the load in the guest has failed');
    return counts.reduce((sum, count) => sum + Number(count), 0) / length;
  };
  const inClient = async (operation: string, depth: number): Promise<number> => {
    let count = 0;
    const untilMs = performance.now() + length * 1_000;
    const work = async (): Promise<void> => {
      for (; performance.now() < untilMs; count++) {
        const position = BLOCK * randomInt(FILE_BYTES / BLOCK);
        await (operation === 'read' ? file.read(position, BLOCK) : file.pwrite(position, block));
      }
    };
    await Promise.all(Array.from({ length: depth }, work));
    return count / length;
  };

  const rows: Row[] = [];
  for (const operation of ['read', 'write'])
    for (const depth of DEPTHS) {
      const what = `${kind}: 4 KiB ${operation}s, ${depth} at a time`;
      say(what);
      const rates = { guest: [] as number[], client: [] as number[] };
      for (let round = 0; round < rounds; round++) {
        rates.guest.push(await inGuest(operation, depth));
        rates.client.push(await inClient(operation, depth));
      }
      const [guest, client] = [median(rates.guest), median(rates.client)];
      rows.push({ what, figures: { 'in the guest, per s': guest, "Pangu's client, per s": client, ratio: guest / client } });
    }
  await file.close();
  await ecs('remove', 'disk', '--force');
  return rows;
}
