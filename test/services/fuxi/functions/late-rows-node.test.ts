import { once } from 'node:events';
import { createServer as createHttpServer } from 'node:http';
import { type AddressInfo, createServer } from 'node:net';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { callFit, type Outcome } from './function-server.ts';

/** Both answer after as many milliseconds as the request says. */
const api = createHttpServer(({ url }, response) => {
  response.flushHeaders();
  setTimeout(() => response.end('7'), Number(url!.slice(1))).unref();
});
const echo = createServer((socket) => socket.on('error', () => {}).on('data', (ms) => setTimeout(() => socket.write('7'), +ms).unref()));
beforeAll(() => Promise.all([api, echo].map((server) => once(server.listen(0, '127.0.0.1'), 'listening'))));
afterAll(() => void [api, echo].map((server) => server.close()));

function call(body: string, options?: Parameters<typeof callFit>[1], file = 'model.mjs'): Promise<Outcome> {
  const source = `import cp from 'node:child_process'; import crypto from 'node:crypto'; import http from 'node:http'; import net from 'node:net';
    import fs from 'node:fs';
    import { setTimeout as sleep } from 'node:timers/promises'; import { Worker } from 'node:worker_threads'; import zlib from 'node:zlib';
    const library = await import(new URL('node_modules/library.mjs', import.meta.url).href);
    const API = 'http://127.0.0.1:${(api.address() as AddressInfo).port}/';
    const connect = () => net.connect(${(echo.address() as AddressInfo).port}, '127.0.0.1');
    const answer = (port, send) => 'const p = ' + port + '; p.on("message", (ms) => setTimeout(() => p.' + send + '(7), ms))';
    let peer;
    export async function fit() { const rows = [{ n: 1 }]; ${body}; return rows; }`;
  const library = 'export async function listen(socket) { for await (const _ of socket); }';
  return callFit({ [file]: source, 'node_modules/library.mjs': library }, options);
}

/** Each calls `done` after about `ms`, and keeps its peer for the next time. */
const WORK = Object.entries({
  'a timer': 'setTimeout(done, ms)',
  'an interval': 'let ticks = 0; const timer = setInterval(() => ++ticks === 3 && done(clearInterval(timer)), ms / 3)',
  'a chain of immediates': 'const end = Date.now() + ms, step = () => (Date.now() > end ? done() : setImmediate(step)); step()',
  fetch: 'fetch(API + ms).then((response) => response.json()).then(done)',
  'http.get': "http.get(API + ms, (response) => response.resume().on('end', done))",
  'a socket': "(peer ??= connect()).once('data', done).write(String(ms))",
  'crypto.subtle': `crypto.subtle.importKey('raw', Buffer.from('a'), 'PBKDF2', false, ['deriveBits'])
    .then((key) => crypto.subtle.deriveBits({ name: 'PBKDF2', hash: 'SHA-256', salt: Buffer.from('a'), iterations: 500 * ms }, key, 8)).then(done)`,
  'crypto.pbkdf2': "crypto.pbkdf2('a', 'a', 500 * ms, 8, 'sha256', done)",
  zlib: 'zlib.gzip(crypto.randomBytes(4_000 * ms), done)',
  'a worker': `(peer ??= new Worker(answer('require("worker_threads").parentPort', 'postMessage'), { eval: true })).once('message', done).postMessage(ms)`,
  'a new child process': "cp.exec('sleep ' + ms / 1_000, done)",
  'a kept child process': `(peer ??= cp.spawn(process.execPath, ['-e', answer('process', 'send')], { stdio: ['ignore', 'ignore', 'ignore', 'ipc'] }))
    .once('message', done).send(ms)`,
});
const CHANGED = /^the function returned while its own work was pending, which then changed its rows/;
const WARNED = { result: 1, warnings: [expect.stringContaining('if rows are missing')] };
/** The log names all work that has used up a grace period. */
const CLEAN = { result: 1, log: '' };
/** With it, the event loop is never empty. */
const INTERVAL = 'setInterval(() => {}, 60_000)';

describe.concurrent.each(WORK)('a call with %s', (_, work) => {
  const first = `const start = (ms, done) => { ${work} }, ask = (ms) => new Promise((done) => start(ms, done)); ${INTERVAL}; await ask(1)`;

  test.each([
    ['a promise', '[1].forEach(async () => rows.push({ n: await ask(1_500) }))'],
    ['a callback', 'start(1_500, () => rows.push({ n: 2 }))'],
  ])('fails if %s adds a row later', async (_, late) => {
    expect((await call(`${first}; ${late}`)).result).toMatch(CHANGED);
  });

  test('gets a warning if it has no rows, and that is only background work', async () => {
    expect(await call(`${first}; ask(1_000).then(() => {}); return []`)).toMatchObject({ ...WARNED, result: 0 });
  });

  test('succeeds if it has awaited that, although it keeps its rows', async () => {
    expect(await call(`${first}; globalThis.kept = rows`, { attempts: 2 })).toEqual(CLEAN);
  });
});

describe.concurrent('a call', () => {
  test('in TypeScript fails if a fetch adds a row after the grace period of promises', async () => {
    const body = '[1].forEach(async () => rows.push({ n: await (await fetch(API + 12_000)).json() }))';
    expect((await call(body, {}, 'model.mts')).result).toMatch(CHANGED);
  });

  test.each(['sleep(600_000)', 'fetch(API + 600_000).then((response) => response.json())'])(
    'fails at the time limit with %s',
    async (slow) => {
      expect((await call(`${slow}.then(() => rows.push({ n: 2 }))`, { waitMsMax: 500 })).result).toMatch(
        /0.5 s later .*a promise is pending/,
      );
    },
  );

  test.each(['', 'await late;'])('fails if an array grows that it has yielded before another: "%s"', async (wait) => {
    const body = `return (async function* () { const late = sleep(500).then(() => rows.push({ n: 2 })); yield rows; ${wait} yield [{ n: 3 }]; })()`;
    expect((await call(body)).result).toMatch(CHANGED);
  });

  test('may reuse a yielded array while it fetches the next page', async () => {
    const body =
      'return (async function* () { const next = sleep(50).then(() => ({ n: 2 })); yield rows; rows.push(await next); yield rows; })()';
    expect(await call(body)).toEqual({ ...CLEAN, result: 3 });
  });

  describe.each([
    ['comes later', 1_500],
    ['never comes', 600_000],
  ])('that stops at a deadline, while a row %s,', (_, slowMs) => {
    const race = `const all = Promise.all([${slowMs}].map(async (ms) => rows.push({ n: await (await fetch(API + ms)).json() })));
      await Promise.race([all, sleep(100)])`;

    test.each([
      '[...rows]',
      'rows.map(({ n }) => ({ twice: 2 * n }))',
      'rows.filter(({ n }) => n > 0)',
      '{ rows: [...rows] }',
      '[...rows].values()',
    ])('gives the copy %s, with a warning', async (copy) => {
      expect(await call(`${race}; return ${copy}`, { waitMsMax: 6_000 })).toMatchObject(WARNED);
    });
  });

  test('fails if a row of its copy changes later', async () => {
    const body = 'rows.forEach(async (row) => (row.n = await (await fetch(API + 1_500)).json())); return [...rows]';
    expect((await call(body)).result).toMatch(CHANGED);
  });

  test('fails at the time limit if it has returned the one row that a promise is to fill', async () => {
    const body = 'const sums = { n: 0 }; sleep(600_000).then(() => sums.n++); return sums';
    expect((await call(body, { waitMsMax: 500 })).result).toMatch(/0.5 s later .*a promise is pending/);
  });

  test('fails if a row comes with the second message of a socket', async () => {
    const body =
      "const socket = connect(); for (const ms of ['2500', '1']) { socket.write(ms); await sleep(300); } socket.on('data', () => rows.push({ n: 2 }))";
    expect((await call(body, { attempts: 2 })).result).toMatch(CHANGED);
  });

  test.each([
    '[1].forEach(async () => { await 1; n++; })',
    'await sleep(1); [1].forEach(async () => { await 1; n++; })',
    'setTimeout(() => n++, 1)',
    "fs.readFile('model.mjs', () => n++)",
    "fs.createReadStream('model.mjs').on('data', () => n++)",
    "cp.exec('sleep 1', () => n++)",
  ])('gets a warning if it returns a sum after %s', async (work) => {
    expect(await call(`let n = 0; ${work}; return [{ n }]`)).toMatchObject(WARNED);
  });

  test.each([
    ['has awaited much before a copy', 'for (let i = 0; i < 5_000; i++) await i; sleep(500).then(() => rows.pop()); return [{ n: 1 }]'],
    ['keeps its rows, and has a peer that never answers', "connect().write('600000'); globalThis.kept = rows"],
    ['keeps its rows, and the timeout of a race', 'await Promise.race([1, sleep(600_000).then(() => rows.pop())])'],
    ['keeps its rows, and a library reads a socket for ever', 'library.listen(connect()); globalThis.kept = rows'],
  ])('gets a warning if it %s', async (_, body) => {
    expect(await call(body, { waitMsMax: 3_000 })).toMatchObject(WARNED);
  });

  test.each([
    ['a stream that has ended', "await new Promise((done) => fs.createReadStream('model.mjs').on('data', () => rows).on('end', done))"],
    ['the promises that it returns', 'return rows.map(async (row) => await sleep(1, row))'],
    ['a cleared timer', 'clearTimeout((globalThis.timer = setTimeout(() => rows.pop(), 100_000)))'],
    ['an idle stream of zlib', "await new Promise((done) => (globalThis.gzip = zlib.createGzip()).write('a', done))"],
    ['synchronous crypto', "crypto.sign(null, zlib.gzipSync('a'), crypto.generateKeyPairSync('ed25519').privateKey)"],
  ])('does not wait for %s', async (_, body) => {
    expect(await call(`${INTERVAL}; globalThis.kept = rows; ${body}`)).toEqual(CLEAN);
  });
});
