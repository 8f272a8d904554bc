/**
 * Connection draining: while a router has requests in flight to a deregistered instance, it keeps a Nuwa node below this path. An agent stops the
 * instance once no such node is left.
 */
export const REQUESTS_PATH = '/dayu/requests';

interface Address {
  readonly host: string;
  readonly port: number;
}

/** Name prefix of the Nuwa nodes for one instance. The rest of the name identifies the router. */
export const requestsPrefixOf = ({ host, port }: Address): string => `${host}:${port},`;
