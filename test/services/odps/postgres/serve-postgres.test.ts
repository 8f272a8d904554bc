import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { connect } from 'node:net';
import pg from 'pg';
import postgres from 'postgres';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { certificateFiles } from '../../../helpers/certificate.ts';
import { eventually } from '../../../helpers/eventually.ts';
import { LONG_QUERY, type OpenServer, openServer, USER } from './open-server.ts';

let server: OpenServer;
beforeAll(async () => {
  server = await openServer({ messageBytesMax: 100_000 });
});
afterAll(() => server.close());

async function connected(to: OpenServer, options: pg.ClientConfig = {}): Promise<pg.Client> {
  const client = new pg.Client({ connectionString: to.url, ...options });
  // A client that is sent away emits this besides its answer.
  client.on('error', () => {});
  await client.connect();
  return client;
}

describe('a client that connects', () => {
  test('proves the secret of an access key, and the engine learns who it is', async () => {
    const client = await connected(server);
    expect(server.engine.users).toMatchObject([USER]);
    await client.end();
    await eventually(() => expect(server.engine.users).toEqual([]));
  });

  test.each([
    ['another password', { user: USER.name, password: 'wrong' }],
    ['a user that does not exist', { user: 'bob', password: USER.secret }],
  ])('is refused with %s', async (_, { user, password }) => {
    const options = { connectionString: undefined, host: server.host, port: server.port, user, password };
    await expect(connected(server, options)).rejects.toMatchObject({
      code: '28P01',
      message: `password authentication failed for user "${user}"`,
    });
  });

  test('is refused when there are too many', async () => {
    const small = await openServer({ connectionsMax: 1 });
    const first = await connected(small);
    await expect(connected(small)).rejects.toMatchObject({ code: '53300' });
    await first.end();
    await small.close();
  });

  test('learns nothing about the inside of the cluster', async () => {
    const broken = await openServer({ findUser: () => Promise.reject(new Error('no connection to 10.0.0.1')) });
    await expect(connected(broken)).rejects.toMatchObject({ code: 'XX000', message: 'the server has failed' });
    await broken.close();
  });

  test('uses TLS where the server has a certificate, and is refused without', async () => {
    const { remove, ...tls } = await certificateFiles();
    const secure = await openServer({ tls });
    const client = await connected(secure, { ssl: { ca: await readFile(tls.certificateFile) } });
    expect((await client.query('select 1 as a')).rows).toEqual([{ a: 1 }]);
    await client.end();
    await expect(connected(secure)).rejects.toMatchObject({ code: '28000', hint: 'Use sslmode=require.' });
    await secure.close();
    await remove();
  });

  test.each([
    ['is no client of Postgres', Buffer.from('GET / HTTP/1.1\r\n\r\n')],
    ['wants an old version', Buffer.from([0, 0, 0, 8, 0, 2, 0, 0])],
  ])('gets an error when it %s', async (_, bytes) => {
    const socket = connect(server.port, server.host);
    socket.write(bytes);
    const [answer] = await once(socket, 'data');
    expect(String(answer)).toMatch(/^E.*FATAL.*08P01/s);
    await once(socket, 'close');
  });
});

describe('a query', () => {
  test('ends when its client disconnects', async () => {
    const client = await connected(server);
    const query = client.query(LONG_QUERY).catch((error) => error);
    await eventually(() => expect(server.engine.running).toBe(1));
    (client as unknown as { connection: { stream: { destroy(): void } } }).connection.stream.destroy();
    await query;
    await eventually(() => expect([server.engine.running, server.engine.users]).toEqual([0, []]));
  });

  test('ends when its client cancels it, and the connection can be used again', async () => {
    const sql = postgres(server.url, { max: 1 });
    const query = sql.unsafe(LONG_QUERY);
    const answer = query.catch((error) => error);
    await eventually(() => expect(server.engine.running).toBe(1));
    query.cancel();
    expect(await answer).toMatchObject({ code: '57014', message: expect.stringContaining('canceling statement due to user request') });
    expect(await sql`select 1 as a`).toEqual([{ a: 1 }]);
    await sql.end();
  });

  test('ends after statement_timeout', async () => {
    const client = await connected(server);
    await client.query("set statement_timeout = '50ms'");
    await expect(client.query(LONG_QUERY)).rejects.toMatchObject({
      code: '57014',
      message: 'canceling statement due to statement timeout',
    });
    await client.end();
  });

  test('that has too many tokens is refused before all of it is read', async () => {
    const unlimited = await openServer();
    const client = await connected(unlimited);
    const refusal = { code: '53400', message: expect.stringContaining('more than 500000 tokens') };
    await expect(client.query(`select 1 in (${'1,'.repeat(10_000_000)}2)`)).rejects.toMatchObject(refusal);
    await client.end();
    await unlimited.close();
  });

  test('that is longer than allowed is refused, and the session goes on', async () => {
    const client = await connected(server);
    const long = 'x'.repeat(20_000_000);
    const refusal = { code: '53400', message: expect.stringContaining('at most 100000'), hint: expect.stringContaining('fewer values') };
    await expect(client.query(`select '${long}'`)).rejects.toMatchObject(refusal);
    await expect(client.query('select $1::text', [long])).rejects.toMatchObject(refusal);
    expect((await client.query('select 1 as n')).rows).toEqual([{ n: 1 }]);
    await client.end();
  });
});

describe('a server that stops', () => {
  test('lets a query finish, sends idle clients away and accepts no others', async () => {
    const stopping = await openServer();
    const [busy, idle] = [await connected(stopping), await connected(stopping)];
    const left = new Promise((resolve) => idle.once('end', resolve));
    const query = busy.query('select count(*)::int as n from range(20000000) a where a.range % 7 = 3');
    await eventually(() => expect(stopping.engine.running).toBe(1));
    const stopped = stopping.stop();
    await expect(connected(stopping)).rejects.toMatchObject({ code: 'ECONNREFUSED' });
    expect((await query).rows).toEqual([{ n: 2857143 }]);
    await Promise.all([left, stopped]);
    await stopping.engine.close();
  });

  test('leaves its port to the next one', async () => {
    const before = await openServer();
    const onPortTaken = vi.fn(() => void before.close());
    const next = await openServer({ listen: `${before.host}:${before.port}`, onPortTaken });
    expect(onPortTaken).toHaveBeenCalledOnce();
    const client = await connected(next);
    await client.end();
    await next.close();
  });
});
