/** gRPC's health check of a Temporal frontend. It uses Node's HTTP/2 directly, because Temporal's SDK would double the balancer's memory. */
import { type ClientHttp2Session, connect } from 'node:http2';
import { buffer } from 'node:stream/consumers';
import type { ConnectionOptions } from 'node:tls';
import type { HealthCheck } from '../contract.ts';

const SERVICE = 'temporal.api.workflowservice.v1.WorkflowService';
const HEADERS = { ':method': 'POST', ':path': '/grpc.health.v1.Health/Check', 'content-type': 'application/grpc', te: 'trailers' };
const frame = (...message: number[]): Buffer => Buffer.from([0, 0, 0, 0, message.length, ...message]);
/** Each of these protobuf messages has only the field 1: the service, and its status. */
const REQUEST = frame(0x0a, SERVICE.length, ...Buffer.from(SERVICE));
const SERVING = frame(0x08, 1);

export function temporalCheck(host: string, port: number, readTls?: () => ConnectionOptions): HealthCheck {
  let session: ClientHttp2Session | undefined;
  return {
    async run(signal) {
      if (!session || session.closed || session.destroyed)
        session = connect(`${readTls ? 'https' : 'http'}://${host}:${port}`, readTls?.()).on('error', () => {});
      const answer = await buffer(session.request(HEADERS, { signal }).end(REQUEST)).catch((error: Error) => {
        throw error.cause ?? error;
      });
      return answer.equals(SERVING) ? { kind: 'up' } : { kind: 'closed', reason: 'not serving' };
    },
    close: () => session?.destroy(),
  };
}
