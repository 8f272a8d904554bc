/** Connection draining: a router keeps a Nuwa node here while it has requests in flight to a deregistered instance, which delays its stop. */
export const REQUESTS_PATH = '/dayu/requests';

interface Address {
  readonly host: string;
  readonly port: number;
}

/** Name prefix of the Nuwa nodes for one instance. The rest of the name identifies the router. */
export const requestsPrefixOf = ({ host, port }: Address): string => `${host}:${port},`;
