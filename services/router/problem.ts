import type { ServerResponse } from 'node:http';
import type { Http2ServerResponse } from 'node:http2';
import type { Service } from './core/services.ts';
import { TABLE_FRONTENDS } from './core/table-frontends.ts';

/** An error response that the router generates itself. TABLE_FRONTENDS is the pseudo-service under which it routes to the OTS servers. */
export interface Problem {
  readonly status: number;
  readonly text: string;
}

export const BAD_REQUEST: Problem = { status: 400, text: 'This request cannot be passed on: its path, its host or a header is not valid.' };

export const NO_SERVICE: Problem = {
  status: 404,
  text: 'There is no service at this address. A service answers at its name, such as http://hello.localhost. To list the services: feitian dayu status',
};

const isTables = ({ application }: Service): boolean => application === TABLE_FRONTENDS.application;

const nameOf = (service: Service): string => `${isTables(service) ? 'tables' : service.application} (${service.role})`;

export const noInstance = (service: Service): Problem => ({
  status: 503,
  text: `No instance of ${nameOf(service)} can answer now. To see why: feitian ${isTables(service) ? 'status' : `dayu status ${service.application}`}`,
});

export const connectionLost = (service: Service): Problem => ({
  status: 502,
  text: `An instance of ${nameOf(service)} ended before it answered. The request was not repeated, because it may have had an effect.`,
});

export const invalidResponse = (service: Service, { message }: Error): Problem => ({
  status: 502,
  text: `${nameOf(service)} has answered, but its answer is not valid HTTP: ${message}`,
});

/** Sends the problem as plain text, so that nothing in it can be taken for markup. */
export function answerProblem(response: ServerResponse | Http2ServerResponse, { status, text }: Problem): void {
  const body = `${text}\n`;
  response.writeHead(status, {
    'content-type': 'text/plain; charset=utf-8',
    'content-length': Buffer.byteLength(body),
    'x-content-type-options': 'nosniff',
    ...(status === 503 ? { 'retry-after': '1' } : {}),
  });
  (response as ServerResponse).end(body);
}
