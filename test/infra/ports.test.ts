import { execFile } from 'node:child_process';
import { copyFile, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { awaitPortsFree, freePort, isPortFree, takeOverPorts, wantedOrFreePort } from '../../infra/setup/ports.ts';

const SETTLED = fileURLToPath(new URL('../../infra/cluster/stable-port.ts', import.meta.url));
const PORTS = fileURLToPath(new URL('../../infra/setup/ports.ts', import.meta.url));

test('ports that are given out are free and never the same, also when many are asked for at once', async () => {
  const ports = await Promise.all(Array.from({ length: 120 }, freePort));
  expect(new Set(ports).size).toBe(120);
  for (const port of ports) expect(await isPortFree(port), `${port}`).toBe(true);
});

test('a port that somebody listens on is left out', async () => {
  const next = (await freePort()) + 1;
  const server = createServer();
  await new Promise<void>((resolve) => server.listen({ port: next, host: '127.0.0.1' }, resolve));
  const ports = await Promise.all(Array.from({ length: 60 }, freePort));
  expect(ports).not.toContain(next);
  await new Promise((resolve) => server.close(resolve));
});

test('a server that a launcher took over can have its port again, although it listens on it', async () => {
  const port = await freePort();
  const server = createServer();
  await new Promise<void>((resolve) => server.listen({ port, host: '127.0.0.1' }, resolve));
  await expect(wantedOrFreePort(port, 'the router')).rejects.toThrow(`port ${port}, wanted for the router, is in use`);
  await takeOverPorts([port]);
  expect(await wantedOrFreePort(port, 'the router')).toBe(port);
  await new Promise((resolve) => server.close(resolve));
});

test('several processes are never given the same port, though nobody listens on any of them yet', async () => {
  // Enough that chance alone would give some of them twice.
  const script = `import { freePort } from ${JSON.stringify(PORTS)};
    const ports = [];
    for (let i = 0; i < 200; i++) ports.push(await freePort());
    console.log(JSON.stringify(ports));
    await new Promise((resolve) => process.stdin.once('end', resolve).resume());`;
  const run = promisify(execFile);
  const own = Promise.all(Array.from({ length: 200 }, freePort));
  const others = Array.from({ length: 3 }, () => {
    const running = run(process.execPath, ['--import', 'tsx', '--input-type=module', '-e', script]);
    const told = new Promise<number[]>((resolve) => running.child.stdout!.once('data', (text) => resolve(JSON.parse(`${text}`))));
    return { running, told };
  });
  const all = [...(await own), ...(await Promise.all(others.map(({ told }) => told))).flat()];
  for (const { running } of others) running.child.stdin!.end();
  await Promise.all(others.map(({ running }) => running));
  expect(all).toHaveLength(800);
  expect(new Set(all).size).toBe(800);
});

test('a port that another cluster took from a killed launcher is no port that a stopped cluster still uses', async () => {
  const script = `import { createServer } from 'node:net';
    import { freePort } from ${JSON.stringify(PORTS)};
    const port = await freePort();
    createServer().listen(port, '127.0.0.1', () => console.log(port)).unref();
    await new Promise((resolve) => process.stdin.once('end', resolve).resume());`;
  const running = promisify(execFile)(process.execPath, ['--import', 'tsx', '--input-type=module', '-e', script]);
  const taken = await new Promise<number>((resolve) => running.child.stdout!.once('data', (text) => resolve(Number(text))));
  const own = await freePort();
  const server = createServer();
  await new Promise<void>((resolve) => server.listen({ port: own, host: '127.0.0.1' }, resolve));
  expect(await awaitPortsFree([taken, own])).toEqual([own]);
  await new Promise((resolve) => server.close(resolve));
  running.child.stdin!.end();
  await running;
});

/** Settles the port in another process, as the launcher is, which then runs until `use` is done. */
async function withSettledPort<T>(file: string, wanted: number | undefined, use: (port: number) => Promise<T>): Promise<T> {
  const script = `import { stablePort } from ${JSON.stringify(SETTLED)};
    console.log(await stablePort(${JSON.stringify(file)}, ${JSON.stringify({ temporalUi: wanted })}, 'temporalUi', 'the Web UI'));
    await new Promise((resolve) => process.stdin.once('end', resolve).resume());`;
  const running = promisify(execFile)(process.execPath, ['--import', 'tsx', '--input-type=module', '-e', script]);
  const told = new Promise<number>((resolve) => running.child.stdout!.once('data', (text) => resolve(Number(text))));
  try {
    return await use(await Promise.race([told, running.then(() => told)]));
  } finally {
    running.child.stdin!.end();
    await running;
  }
}

test('a copy of a cluster that starts beside it gets ports of its own, though nobody listens on the first ones yet', async () => {
  const dir = await mkdtemp(join(tmpdir(), 'feitian-test-ports-'));
  const [file, copy] = [join(dir, 'ports.json'), join(dir, 'copy.json')];
  const first = await withSettledPort(file, undefined, async (port) => port);
  await copyFile(file, copy);
  await withSettledPort(file, undefined, async (again) => {
    expect(again).toBe(first);
    expect(await withSettledPort(copy, undefined, async (port) => port)).not.toBe(first);
  });
  await rm(dir, { recursive: true });
});

test('a server keeps its port from one start to the next, unless somebody else uses it', async () => {
  const dir = await mkdtemp(join(tmpdir(), 'feitian-test-ports-'));
  const file = join(dir, 'ports.json');
  const start = (wanted?: number): Promise<number> => withSettledPort(file, wanted, async (port) => port);
  const first = await start();
  expect(await start()).toBe(first);
  const server = createServer();
  await new Promise<void>((resolve) => server.listen({ port: first, host: '127.0.0.1' }, resolve));
  const second = await start();
  expect(second).not.toBe(first);
  await new Promise((resolve) => server.close(resolve));
  expect(await start()).toBe(second);
  expect(await start(first)).toBe(first);
  await writeFile(file, 'torn');
  expect(await start()).toBeGreaterThan(0);
  await rm(dir, { recursive: true });
});
