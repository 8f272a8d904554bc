/**
 * Chooses ports for a local cluster's servers, below the ephemeral range (from 32768 on Linux, 49152 on macOS). An ephemeral port could be taken by
 * any outgoing connection while its server restarts, and a client that connects to a closed port there may even connect to itself.
 *
 * Ports are allocated in blocks. A port is chosen seconds before its process listens on it, and is unused each time that process restarts. To reserve
 * it, each allocating process keeps the first port of its block open as long as it runs, and other Feitian processes skip that block. Instances of
 * services get ports below this range (services/dayu/agent/ports.ts).
 */

import { createServer } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import { isPortFree as isPortFreeAt } from '../../services/base/listen-at.ts';
import { ClusterError } from '../errors.ts';

const FIRST_PORT = 24_000;
const LAST_PORT = 32_000;
const BLOCK_PORTS = 48;

interface Block {
  next: number;
  readonly end: number;
}

let block: Promise<Block> | undefined;
const allocated = new Set<number>();

/** Returns a free port on 127.0.0.1. Never returns the same port twice in this process, nor one that another Feitian process has reserved. */
export async function freePort(): Promise<number> {
  for (;;) {
    const mine = (block ??= claimBlock());
    const found = await mine;
    if (found.next >= found.end) {
      if (block === mine) block = undefined;
      continue;
    }
    const port = found.next++;
    if (allocated.has(port) || !(await isPortFree(port))) continue;
    allocated.add(port);
    return port;
  }
}

/** Reserves a known port and its block, for a server that had this port before. @returns false if another Feitian process has the block */
export async function reservePort(port: number): Promise<boolean> {
  allocated.add(port);
  const first = firstOfBlock(port);
  return first === undefined || (await holdOpen(first));
}

/** Ports of running processes that this launcher took over from another one. */
const takenOver = new Set<number>();

export async function takeOverPorts(ports: readonly number[]): Promise<void> {
  for (const port of ports) takenOver.add(port);
  await Promise.all(ports.map(reservePort));
}

/** Undefined for a port outside of all blocks. */
const firstOfBlock = (port: number): number | undefined =>
  port >= FIRST_PORT && port < LAST_PORT ? port - ((port - FIRST_PORT) % BLOCK_PORTS) : undefined;

/** Whether a server of this cluster can have the port: it is free, or the server listens on it already. */
export async function isPortUsable(port: number): Promise<boolean> {
  return takenOver.has(port) || (await isPortFree(port));
}

async function claimBlock(): Promise<Block> {
  for (let tries = 0; tries < 1_000; tries++) {
    const first = FIRST_PORT + BLOCK_PORTS * Math.floor(Math.random() * Math.floor((LAST_PORT - FIRST_PORT) / BLOCK_PORTS));
    if (!heldBlocks.has(first) && (await holdOpen(first))) return { next: first + 1, end: first + BLOCK_PORTS };
  }
  throw new ClusterError('StartFailed', `no free ports between ${FIRST_PORT} and ${LAST_PORT}`);
}

/** The first ports of the blocks that this process has reserved or is reserving. */
const heldBlocks = new Map<number, Promise<boolean>>();

/** Keeps the port open until this process ends, without keeping the process alive. @returns false if another process has it */
function holdOpen(port: number): Promise<boolean> {
  const before = heldBlocks.get(port);
  if (before) return before;
  const holding = new Promise<boolean>((resolve) => {
    const server = createServer((socket) => socket.destroy()).unref();
    server.once('error', () => {
      heldBlocks.delete(port);
      resolve(false);
    });
    server.listen({ host: '127.0.0.1', port, exclusive: true }, () => resolve(true));
  });
  heldBlocks.set(port, holding);
  return holding;
}

/** Returns the wanted port, or a free one if none is wanted. Errors: StartFailed, if it is in use. */
export async function wantedOrFreePort(wanted: number | undefined, what: string): Promise<number> {
  if (wanted === undefined) return await freePort();
  if (!(await isPortUsable(wanted))) throw new ClusterError('StartFailed', `port ${wanted}, wanted for ${what}, is in use`);
  allocated.add(wanted);
  return wanted;
}

/** Ports are normally free as soon as their process has ended. */
const FREE_MS_MAX = 5_000;

/** Waits until a cluster no longer uses its ports. @returns the ports that are still in use */
export async function awaitPortsFree(ports: readonly number[]): Promise<number[]> {
  const untilMs = performance.now() + FREE_MS_MAX;
  let left = [...ports];
  for (;;) {
    const free = await Promise.all(left.map(async (port) => (await isPortFree(port)) || (await isReservedElsewhere(port))));
    left = left.filter((_, index) => !free[index]);
    if (left.length === 0 || performance.now() > untilMs) return left;
    await delay(20);
  }
}

/** Whether another Feitian process has reserved the port's block, which can happen after our launcher was killed. */
export async function isReservedElsewhere(port: number): Promise<boolean> {
  const first = firstOfBlock(port);
  return first !== undefined && !heldBlocks.has(first) && !(await isPortFree(first));
}

/** Reserves a port that a server had at an earlier start. @returns false if it is in use, or reserved for a server that is about to start */
export async function reusePort(port: number): Promise<boolean> {
  return takenOver.has(port) || (!allocated.has(port) && (await isPortFree(port)) && (await reservePort(port)));
}

export const isPortFree = (port: number): Promise<boolean> => isPortFreeAt(port, '127.0.0.1');
