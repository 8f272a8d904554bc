/** Which headers the router forwards in each direction (RFC 9110, section 7.6.1). */

const HOP_BY_HOP: ReadonlySet<string> = new Set([
  'connection',
  'http2-settings',
  'keep-alive',
  'proxy-authenticate',
  'proxy-authorization',
  'proxy-connection',
  'te',
  'trailer',
  'transfer-encoding',
  'upgrade',
]);
/** The router's server has already answered this header with `100 Continue`. */
const EXPECT = 'expect';
const COOKIE = 'cookie';
const FORWARDED_FOR = 'x-forwarded-for';
/**
 * Request headers that the router rewrites or drops. HTTP/2 may split cookies. A client could spoof its origin or path with the headers after COOKIE:
 * servers such as gunicorn believe them, because they trust the router.
 */
const REWRITTEN: ReadonlySet<string> = new Set([
  'host',
  EXPECT,
  COOKIE,
  FORWARDED_FOR,
  'x-forwarded-host',
  'x-forwarded-proto',
  'x-forwarded-protocol',
  'x-forwarded-ssl',
  'script_name',
  'path_info',
]);

/** Response headers that Node's HTTP/2 accepts only once. */
const SINGLE_VALUED: ReadonlySet<string> = new Set([
  'access-control-allow-credentials',
  'access-control-max-age',
  'age',
  'content-encoding',
  'content-language',
  'content-length',
  'content-location',
  'content-md5',
  'content-range',
  'content-type',
  'date',
  'etag',
  'expires',
  'last-modified',
  'location',
  'retry-after',
  'x-content-type-options',
]);

export interface Client {
  readonly address: string;
  readonly protocol: 'http' | 'https';
  /** The host name that the client requested. */
  readonly host: string;
}

/** The request headers to send to the service instance. Like `raw`, the result is a list of alternating names and values. */
export function requestHeaders(raw: readonly string[], { address, protocol, host }: Client): string[] {
  const dropped = namedBy(valuesOf(raw, 'connection'));
  const headers = ['host', host];
  for (let i = 0; i < raw.length; i += 2) {
    const name = raw[i]!.toLowerCase();
    // Names with a colon are HTTP/2 pseudo-headers, such as `:path`.
    if (HOP_BY_HOP.has(name) || REWRITTEN.has(name) || dropped?.has(name) || name.startsWith(':')) continue;
    headers.push(raw[i]!, raw[i + 1]!);
  }
  // HTTP/1.1 services read only one Cookie header (RFC 9113, section 8.2.3).
  const cookies = dropped?.has(COOKIE) ? [] : valuesOf(raw, COOKIE);
  if (cookies.length > 0) headers.push(COOKIE, cookies.join('; '));
  const earlierHops = dropped?.has(FORWARDED_FOR) ? [] : valuesOf(raw, FORWARDED_FOR);
  headers.push(FORWARDED_FOR, [...earlierHops, address].join(', '), 'x-forwarded-proto', protocol, 'x-forwarded-host', host);
  return headers;
}

export function responseHeaders<Value>(headers: Readonly<Record<string, Value>>): Record<string, Value> {
  const { connection = 'keep-alive' } = headers;
  const dropped = connection === 'keep-alive' ? undefined : namedBy([connection].flat().map(String));
  const kept: Record<string, Value> = {};
  for (const name in headers) if (!HOP_BY_HOP.has(name) && !dropped?.has(name)) kept[name] = headers[name]!;
  return kept;
}

/** For HTTP/2 clients: keeps only the last value of each single-value header, as browsers do. */
export function withoutRepeats(
  headers: Readonly<Record<string, string | string[] | undefined>>,
): Record<string, string | string[] | undefined> {
  return Object.fromEntries(
    Object.entries(headers).map(([name, value]) => [name, Array.isArray(value) && SINGLE_VALUED.has(name) ? value.at(-1) : value]),
  );
}

/** The headers that `Connection` names, which are hop-by-hop too. */
function namedBy(connection: readonly string[]): ReadonlySet<string> | undefined {
  if (connection.every((value) => value === 'keep-alive')) return undefined;
  const names = connection.flatMap((value) => value.toLowerCase().split(',')).map((name) => name.trim());
  return names.every((name) => name === 'keep-alive' || name === 'close') ? undefined : new Set(names);
}

function valuesOf(raw: readonly string[], wanted: string): string[] {
  const values: string[] = [];
  for (let i = 0; i < raw.length; i += 2)
    if (raw[i]!.length === wanted.length && raw[i]!.toLowerCase() === wanted) values.push(raw[i + 1]!);
  return values;
}
