import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { hostname } from 'node:os';
import { text } from 'node:stream/consumers';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { freePort } from '../../../infra/setup/ports.ts';
import { silentLogger } from '../../../services/base/log.ts';
import { Routes } from '../../../services/dayu/master/routes.ts';
import type { NuwaClient } from '../../../services/nuwa/contract.ts';
import { routeServices } from '../../../services/router/server.ts';
import { eventually } from '../../helpers/eventually.ts';
import { Harness } from '../nuwa/harness.ts';
import { MIB, readAll, sendAll, stalled, TOTAL_BYTES, toEnd } from './flow.ts';

let harness: Harness;
let nuwa: NuwaClient;
let port: number;
let router: Awaited<ReturnType<typeof routeServices>>;

beforeEach(async () => {
  harness = new Harness();
  const { address } = await harness.server();
  nuwa = await harness.client(address);
  port = await freePort();
  await nuwa.create('/dayu/routes/orders/ports', Buffer.from(JSON.stringify({ sql: port })), { parents: true });
  router = await startRouter();
});
afterEach(() => harness.close());

async function startRouter(options: { listen?: string; onPortTaken?: () => void } = {}) {
  const started = await routeServices(nuwa, { log: silentLogger, waitMs: 500, ...options });
  harness.onClose(() => started.stop());
  return started;
}

/** Starts a TCP server and registers it. `say` changes whether it is the primary. */
async function addInstance(
  name: string,
  serve: (socket: Socket) => void,
  { primary, role = 'sql' }: { primary?: boolean; role?: string } = {},
): Promise<{ say(primary: boolean): Promise<void>; leave(): Promise<void> }> {
  const server = createServer({ allowHalfOpen: true }, (socket) => serve(socket.on('error', () => {})));
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  harness.onClose(() => server.close());
  const info = (isPrimary = primary) => ({
    address: `tcp://127.0.0.1:${(server.address() as AddressInfo).port}`,
    attributes: { application: 'orders', role, ...(isPrimary === undefined ? {} : { primary: isPrimary }) },
  });
  const registration = await nuwa.register(`orders-${role}`, name, info());
  return { say: (isPrimary) => registration.update(info(isPrimary)), leave: () => registration.unregister() };
}

/** Says its name, and then repeats what it gets. */
const echo = (name: string) => (socket: Socket) => {
  socket.write(`${name} `);
  socket.pipe(socket);
};

function open(): Socket {
  const socket = connect({ port, host: '127.0.0.1', allowHalfOpen: true });
  harness.onClose(() => socket.destroy());
  return socket.on('error', () => {});
}

/** Who answers a new connection. */
async function askWho(): Promise<string> {
  const socket = open();
  socket.end();
  return (await text(toEnd(socket))).trim();
}

/** Waits until the router has the port, and knows the instance. */
const reaches = (name: string): Promise<void> => eventually(async () => expect(await askWho()).toBe(name));

describe('a cancel request of a Postgres client', () => {
  const message = (code: number, ...rest: number[]): Buffer =>
    Buffer.from(Uint32Array.of(8 + 4 * rest.length, code, ...rest).buffer).swap32();
  const [TLS, GSSAPI, STARTUP] = [message(80_877_103), message(80_877_104), message(196_608, 0)];
  const cancel = (keyWords: number): Buffer => message(80_877_102, 4711, ...Array<number>(keyWords).fill(7));

  /** Refuses encryption, answers a startup message with its name, and ends the connection at a cancel request. */
  async function addServer(name: string) {
    const cancels: Buffer[] = [];
    const registered = await addInstance(name, (socket) => {
      let got = Buffer.alloc(0);
      socket.on('end', () => socket.end(name));
      socket.on('data', (chunk) => {
        got = Buffer.concat([got, chunk]);
        if (got.length < 8 || got.length < got.readUInt32BE()) return;
        if (got.length >= 16) {
          cancels.push(got);
          socket.destroySoon();
        } else socket.write(got.equals(STARTUP) ? name : 'N');
        got = Buffer.alloc(0);
      });
    });
    await reaches(name);
    return { ...registered, cancels };
  }

  /** Resolves when the router has ended the connection. */
  async function send(request: Buffer, before: Buffer[] = []): Promise<void> {
    const socket = open().setNoDelay();
    for (const each of before) {
      socket.write(each);
      await once(socket, 'data');
    }
    await new Promise((written) => socket.write(request.subarray(0, 5), written));
    socket.write(request.subarray(5));
    await once(socket.resume(), 'end');
    socket.end();
  }

  test.each([
    ['at once', cancel(1), []],
    ['after requests for encryption', cancel(1), [GSSAPI, TLS]],
    ['with a long key', cancel(8), [TLS]],
  ])('reaches every instance once, before its connection ends: %s', async (_, request, before) => {
    const servers = [await addServer('a'), await addServer('b'), await addServer('c')];
    await send(request, before);
    expect(servers.map(({ cancels }) => cancels)).toEqual([[request], [request], [request]]);
  });

  test('reaches an instance that gets no new connections, but still has one', async () => {
    const behind = await addServer('a');
    const session = open();
    session.write(STARTUP);
    await once(session, 'data');
    await behind.leave();
    await addServer('b');
    await send(cancel(1));
    expect(behind.cancels).toEqual([cancel(1)]);
  });
});

describe('a TCP connection', () => {
  test('goes to an instance, and each side can finish before the other', async () => {
    await addInstance('a', async (socket) => void socket.end(`got ${(await text(toEnd(socket))).length}`));
    await reaches('got 0');
    const socket = open();
    for (let i = 0; i < 8; i++) socket.write(MIB);
    socket.end();
    expect(await text(toEnd(socket))).toBe(`got ${8 * MIB.length}`);
  });

  test('brings everything to an instance that has finished sending first', async () => {
    let received: Promise<string> | undefined;
    await addInstance('a', (socket) => {
      socket.end('ready');
      received = text(toEnd(socket));
    });
    await reaches('ready');
    const socket = open();
    expect(await text(toEnd(socket))).toBe('ready');
    for (let i = 0; i < 8; i++) socket.write(MIB);
    socket.end();
    await once(socket, 'close');
    expect((await received!).length).toBe(8 * MIB.length);
  });

  test('goes no faster than its reader, in both directions', async () => {
    const sockets: Socket[] = [];
    await addInstance('a', (socket) => void sockets.push(socket));
    const near = await eventually(async () => {
      const socket = open();
      await once(socket, 'connect');
      return socket;
    });
    const far = await eventually(() => sockets[0] ?? Promise.reject(new Error('no connection')));
    for (const [from, to] of [
      [near, far],
      [far, near],
    ] as const) {
      const sent = { bytes: 0 };
      const done = sendAll(from, sent);
      expect(await stalled(sent)).toBeLessThan(TOTAL_BYTES / 2);
      expect(await readAll(to)).toBe(TOTAL_BYTES);
      await done;
    }
  });

  test('is reset if the instance ends in the middle, or there is none', async () => {
    const [error] = await eventually(async () => {
      const socket = open();
      await once(socket, 'connect');
      return once(socket, 'error');
    });
    expect(error).toMatchObject({ code: 'ECONNRESET' });
    await addInstance('a', (socket) => {
      socket.write('a', () => socket.resetAndDestroy());
    });
    const socket = open();
    expect((await once(socket, 'error'))[0]).toMatchObject({ code: 'ECONNRESET' });
  });
});

describe('the primary', () => {
  test('gets all new connections, and connections to the one before are closed', async () => {
    const a = await addInstance('a', echo('a'), { primary: true });
    const b = await addInstance('b', echo('b'), { primary: false });
    await reaches('a');
    const kept = open();
    await once(kept, 'data');
    const ended = once(kept, 'error');
    // For a moment, both say that they are the primary.
    await b.say(true);
    expect((await ended)[0]).toMatchObject({ code: 'ECONNRESET' });
    expect(await askWho()).toBe('b');
    await a.say(false);
    const toB = open();
    await once(toB, 'data');
    toB.write('still here');
    expect(String((await once(toB, 'data'))[0])).toBe('still here');
  });

  test('is waited for while no instance is one', async () => {
    const a = await addInstance('a', echo('a'), { primary: false });
    const waiting = askWho();
    await a.say(true);
    expect(await waiting).toBe('a');
  });
});

test('a port can lead to another role, and is closed when it leads to none', async () => {
  await addInstance('a', echo('a'));
  await addInstance('b', echo('b'), { role: 'api' });
  await reaches('a');
  await nuwa.set('/dayu/routes/orders/ports', Buffer.from(JSON.stringify({ api: port })));
  await reaches('b');
  await nuwa.set('/dayu/routes/orders/ports', Buffer.from('{}'));
  await eventually(async () => {
    const socket = connect({ port, host: '127.0.0.1' });
    const [error] = await once(socket, 'error');
    expect(error).toMatchObject({ code: 'ECONNREFUSED' });
  });
});

test('a port that another program has is reported with the reason, until the router can open it', async () => {
  const other = createServer();
  const taken = await new Promise<number>((resolve) => other.listen(0, '127.0.0.1', () => resolve((other.address() as AddressInfo).port)));
  await nuwa.set('/dayu/routes/orders/ports', Buffer.from(JSON.stringify({ sql: taken })));
  const routes = new Routes(nuwa);
  await eventually(async () =>
    expect(await routes.closedPorts('orders')).toEqual([
      { application: 'orders', port: taken, host: hostname(), reason: expect.stringContaining('address already in use') },
    ]),
  );
  other.close();
  await eventually(async () => expect(await routes.closedPorts('orders')).toEqual([]));
});

test('the next router takes over the port', async () => {
  await addInstance('a', echo('a'));
  await reaches('a');
  let stopped: Promise<void> | undefined;
  await startRouter({ listen: router.http, onPortTaken: () => (stopped = router.stop()) });
  await stopped;
  await reaches('a');
});
