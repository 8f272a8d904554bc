import { connect, createServer, type Http2Server, type ServerHttp2Stream } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { TestWorkflowEnvironment } from '@temporalio/testing';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ensureTemporalCli } from '../../infra/setup/temporal.ts';
import { registerSearchAttributes } from '../../infra/temporal/search-attributes.ts';

let temporal: TestWorkflowEnvironment;
let guarded: Http2Server;
beforeAll(async () => {
  const { path } = await ensureTemporalCli();
  temporal = await TestWorkflowEnvironment.createLocal({ server: { executable: { type: 'existing-path', path } } });
  guarded = await refusingOperators(temporal.address);
});
afterAll(async () => {
  guarded?.close();
  await temporal?.teardown();
});

/** Passes calls on to Temporal, but none to the service of its operators: as Temporal Cloud does. */
async function refusingOperators(address: string): Promise<Http2Server> {
  const session = connect(`http://${address}`);
  const server = createServer();
  server.on('close', () => session.close());
  server.on('stream', (stream: ServerHttp2Stream, headers) => {
    if (headers[':path']!.startsWith('/temporal.api.operatorservice')) {
      stream.respond({ 'content-type': 'application/grpc', 'grpc-status': '7', 'grpc-message': 'not allowed' }, { endStream: true });
      return;
    }
    const there = session.request({ ...headers, ':authority': address });
    let trailers = {};
    there.on('response', (answer) => stream.respond(answer, { waitForTrailers: true }));
    there.on('trailers', (found) => (trailers = found));
    stream.on('wantTrailers', () => stream.sendTrailers(trailers));
    stream.pipe(there).pipe(stream);
  });
  await new Promise<void>((done) => server.listen(0, '127.0.0.1', done));
  return server;
}

test('search attributes are registered, and where that is not allowed it is enough that they are there', async () => {
  const behind = { address: `127.0.0.1:${(guarded.address() as AddressInfo).port}`, namespace: 'default' };
  await expect(registerSearchAttributes(behind)).rejects.toThrow(/not allowed.*ask an administrator to register these/s);
  await registerSearchAttributes({ address: temporal.address, namespace: 'default' });
  await expect.poll(() => registerSearchAttributes(behind).then(() => 'usable', String), { timeout: 20_000 }).toBe('usable');
});
