import { Client } from '@temporalio/client';

/** `name` is like `startWorkflowExecution`. `send` passes the request on, with any changes that were made to it. */
type Interceptor = (name: string, request: object, send: () => Promise<unknown>) => Promise<unknown>;

/** A client on the same connection, whose calls of the workflow service all go to `intercept`. */
export function interceptCalls(client: Client, intercept: Interceptor): Client {
  const service = client.workflowService as unknown as Record<string, (request: object) => Promise<unknown>>;
  const workflowService = new Proxy(service, {
    get: (_, name: string) =>
      typeof service[name] === 'function' ? (request: object) => intercept(name, request, () => service[name]!(request)) : service[name],
  });
  const connection = Object.create(client.connection, { workflowService: { value: workflowService } });
  const { namespace, identity, dataConverter } = client.options;
  return new Client({ connection, namespace, identity, dataConverter });
}
