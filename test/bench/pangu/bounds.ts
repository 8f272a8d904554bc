/** What a disk and a socket do by themselves, here and now: nothing that keeps files on this disk, or sends them through sockets of Node, passes it. */
import { type ChildProcess, fork, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, existsSync, fdatasyncSync, openSync, readSync, rmSync, writeSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { connect } from 'node:net';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { freePort } from '../../../infra/setup/ports.ts';
import { BLOCK_BYTES } from '../../../services/pangu/contract.ts';
import { crc } from '../../../services/pangu/crc.ts';
import { Pair } from '../kuafu/pair.ts';
import { megabytesPerSecond, repeat } from './load.ts';
import { PIECE_BYTES, type Stage } from './stage.ts';

/** One file, a megabyte at a time, synced at its end. It stays, to be read. */
export function writeAndSync({ directory, bigBytes, piece }: Stage): void {
  const fd = openSync(join(directory, 'big'), 'w');
  for (let at = 0; at < bigBytes; at += PIECE_BYTES) writeSync(fd, piece);
  fdatasyncSync(fd);
  closeSync(fd);
}

/** From the kernel's memory, where what was just written is. */
export function readBack({ directory }: Stage): void {
  const fd = openSync(join(directory, 'big'), 'r');
  const into = Buffer.allocUnsafe(PIECE_BYTES);
  while (readSync(fd, into) > 0);
  closeSync(fd);
  rmSync(join(directory, 'big'));
}

/** Appends of so many bytes, each synced. */
export async function appendAndSync({ directory, piece, seconds }: Stage, bytes: number) {
  const path = join(directory, 'appends');
  const fd = openSync(path, 'a');
  const record = piece.subarray(0, bytes);
  try {
    return await repeat(
      async () => {
        writeSync(fd, record);
        fdatasyncSync(fd);
      },
      { seconds: seconds / 2, inFlight: 1 },
    );
  } finally {
    closeSync(fd);
    rmSync(path);
  }
}

/** The same on three files at once, by threads of one process: nobody who keeps three copies on this disk is quicker, whatever he is written in. */
export async function appendAndSyncThreeFiles({ directory, piece, seconds }: Stage, bytes: number) {
  const record = piece.subarray(0, bytes);
  const paths = [1, 2, 3].map((each) => join(directory, `appends-${each}`));
  const files = await Promise.all(paths.map((path) => open(path, 'a')));
  const append = () =>
    Promise.all(
      files.map(async (file) => {
        await file.write(record);
        await file.datasync();
      }),
    );
  try {
    return await repeat(append, { seconds: seconds / 2, inFlight: 1 });
  } finally {
    await Promise.all(files.map((file) => file.close()));
    for (const path of paths) rmSync(path);
  }
}

/** The same, each file by a process that is told through a socket (bare-replica.ts): nobody who keeps them in processes of Node is quicker. */
export async function appendAndSyncOnThree({ directory, piece, seconds }: Stage, bytes: number) {
  const record = piece.subarray(0, bytes);
  const replicas = [1, 2, 3].map((each) => startBare('bare-replica.ts', join(directory, `replica-${each}`)));
  try {
    const ports = await Promise.all(replicas.map((replica) => once(replica, 'message')));
    const sockets = ports.map(([port]) => connect({ port, host: '127.0.0.1', noDelay: true }));
    await Promise.all(sockets.map((socket) => once(socket, 'connect')));
    const append = () =>
      Promise.all(
        sockets.map((socket) => {
          socket.write(record);
          return once(socket, 'data');
        }),
      );
    await repeat(append, { seconds: seconds / 4, inFlight: 1 });
    return await repeat(append, { seconds: seconds / 2, inFlight: 1 });
  } finally {
    for (const replica of replicas) replica.disconnect();
  }
}

/** The file of `writeAndSync` through a socket, each block summed where it arrives: who reads what a process of Node sends, and checks it, is no quicker. */
export async function sendAndSum({ directory, bigBytes }: Stage): Promise<number> {
  const source = startBare('bare-source.ts', join(directory, 'big'));
  try {
    const [port] = await once(source, 'message');
    const into = Buffer.allocUnsafeSlow(PIECE_BYTES);
    let filled = 0;
    const callback = (bytes: number): boolean => {
      filled += bytes;
      if (filled < into.length) return true;
      for (let at = 0; at < filled; at += BLOCK_BYTES) crc(into.subarray(at, at + BLOCK_BYTES));
      filled = 0;
      return true;
    };
    const options = { port, host: '127.0.0.1', onread: { buffer: () => into.subarray(filled), callback } };
    return await megabytesPerSecond(bigBytes, () => once(connect(options), 'end'));
  } finally {
    source.disconnect();
  }
}

function startBare(program: string, file: string): ChildProcess {
  return fork(fileURLToPath(new URL(`./${program}`, import.meta.url)), [file]);
}

/** Messages of a megabyte from one process to another through node:net. */
export async function socketMegabytesPerSecond(seconds: number): Promise<number> {
  const pair = await Pair.start('net', { packages: '' });
  try {
    await pair.stream('down', 0.5);
    return (await pair.stream('down', seconds)).perSecond;
  } finally {
    pair.stop();
  }
}

/** The same with `peers/socket`, which warms up for several seconds first. Undefined if `--peers` names a directory without it. */
export async function peersSocketMegabytesPerSecond({ peers, bigBytes }: Stage): Promise<number | undefined> {
  const cwd = join(peers, 'socket');
  if (!existsSync(join(cwd, 'client.mjs'))) return undefined;
  const port = String(await freePort());
  const server = spawn(process.execPath, ['server.mjs', port], { cwd, stdio: ['ignore', 'pipe', 'inherit'] });
  try {
    await once(server.stdout, 'data');
    const client = spawn(process.execPath, ['client.mjs', port, `${bigBytes >> 20}`], { cwd, stdio: ['ignore', 'pipe', 'inherit'] });
    for await (const line of createInterface({ input: client.stdout })) return Number(line);
    return undefined;
  } finally {
    server.kill();
  }
}
