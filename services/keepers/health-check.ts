import { createServer, type ServerResponse } from 'node:http';
import { listenAt } from '../base/listen-at.ts';

/** Serves a keeper's health endpoint: Tubo kills a keeper that does not answer here. `prepare` may set the status and headers. */
export async function serveHealthCheck(env: NodeJS.ProcessEnv, prepare?: (response: ServerResponse) => void): Promise<void> {
  const server = createServer((_request, response) => {
    prepare?.(response);
    response.end();
  });
  await listenAt(server, `127.0.0.1:${env.PORT_KEEPER}`);
}
