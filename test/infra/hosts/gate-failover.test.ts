import { once } from 'node:events';
import { createServer, type ServerHttp2Stream } from 'node:http2';
import { createServer as createHttpsServer, get } from 'node:https';
import { createServer as createTcpServer, type Server } from 'node:net';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { balanceGates } from '../../../infra/temporal/balance-gates.ts';
import { connectClient } from '../../../infra/temporal/connect.ts';
import { listenAt } from '../../../services/base/listen-at.ts';
import { certificateFor } from '../../helpers/certificate.ts';

function listen(server: Server, address: string): Promise<string> {
  onTestFinished(() => void server.close());
  return listenAt(server, address);
}

test.runIf(process.platform === 'linux')('a command passes gates that are dead, frozen or cut off from their cluster', async () => {
  const pair = await certificateFor('127.0.0.1');
  const gate = (status: number) => createHttpsServer(pair, (_, response) => response.writeHead(status).end(`${status}`));
  const port = Number((await listen(gate(200), '127.0.0.5:0')).split(':')[1]);
  await listen(gate(503), `127.0.0.4:${port}`);
  await listen(createTcpServer({ pauseOnConnect: true }), `127.0.0.3:${port}`);
  const dead = gate(200);
  await listen(dead, `127.0.0.2:${port}`);
  dead.close();

  const address = await balanceGates(['127.0.0.2', '127.0.0.3', '127.0.0.4', '127.0.0.5'], port);
  const [response] = await once(get(`https://${address}`, { ca: pair.cert, agent: false }), 'response');
  expect(await text(response)).toBe('200');
});

type Step = (stream: ServerHttp2Stream) => void;

const answer =
  (status: number): Step =>
  (stream) => {
    stream.respond({ 'content-type': 'application/grpc' }, { waitForTrailers: true });
    stream.once('wantTrailers', () => stream.sendTrailers({ 'grpc-status': status })).end(Buffer.alloc(status === 0 ? 5 : 0));
  };

/** A client of a server that handles each call with the next step. */
async function clientOf(...steps: Step[]) {
  steps.unshift(answer(0));
  const server = createServer().on('stream', (stream) => steps.shift()!(stream.on('error', () => {}).resume()));
  const client = await connectClient({ address: await listen(server, '127.0.0.1:0'), namespace: 'default', failsOver: true });
  onTestFinished(() => client.connection.close());
  return { client, steps, call: () => client.workflowService.getSystemInfo({}) };
}

test('a call is repeated after a lost connection and a timeout in the server, but not after a refusal', async () => {
  const { call, steps } = await clientOf((stream) => stream.session!.destroy(), answer(4), answer(0), answer(7), answer(0));
  await call();
  await expect(call()).rejects.toMatchObject({ code: 7 });
  expect(steps).toHaveLength(1);
});

test('a repeated call can still be cancelled', async () => {
  const abort = new AbortController();
  const { client, call } = await clientOf(answer(14), () => abort.abort());
  await expect(client.withAbortSignal(abort.signal, call)).rejects.toMatchObject({ code: 1 });
});
