/**
 * The *opening* is the first frame that a process sends to its host's RPC proxy, instead of a hello (handshake). It names the server to connect to.
 * The proxy relays all later bytes, so the process next reads that server's hello, or a go-away with the reason if the server is unreachable.
 */
export const OPENING_MAGIC = 'kuafu-proxy';
export const OPENING_VERSION = 1;

export interface Opening {
  magic: typeof OPENING_MAGIC;
  version: number;
  address: string;
}

export function openingOf(address: string): Opening {
  return { magic: OPENING_MAGIC, version: OPENING_VERSION, address };
}

/** Returns the requested address, or a description of the error. */
export function parseOpening(body: unknown): { address: string } | string {
  const { magic, version, address } = (typeof body === 'object' && body !== null ? body : {}) as Partial<Opening>;
  if (magic !== OPENING_MAGIC) return 'this is the proxy of the host: the first frame must name the target';
  if (version !== OPENING_VERSION) return `the proxy speaks version ${OPENING_VERSION}, not ${String(version)}`;
  if (typeof address !== 'string') return 'the opening names no address';
  return { address };
}
