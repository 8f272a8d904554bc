/** The service that a request's host name addresses: an application's role (process type), or its default role if `role` is absent. */
export interface ServiceName {
  readonly application: string;
  readonly role?: string;
}

/** Normalises a Host header: lowercase, without the port and a trailing dot. */
export const normalHostName = (host: string): string => host.toLowerCase().replace(/\.?(:\d*)?$/, '');

/**
 * The services that a host name can mean, the most specific first: `api.shop.localhost` is the role `api` of `shop`, or else the application `api`.
 * The domain does not matter.
 */
export function servicesNamedBy(host: string): ServiceName[] {
  const [first = '', second, ...domain] = normalHostName(host).split('.');
  const application = { application: first };
  return second !== undefined && domain.length > 0 ? [{ application: second, role: first }, application] : [application];
}

/** The host and path of a request. If the target is an absolute URL, as for a proxy, its host wins (RFC 9112, section 3.2.2). */
export function targetOf(url: string, host = ''): { host: string; path: string } {
  const [, authority, rest = ''] = (!url.startsWith('/') && /^https?:\/\/([^/?#]+)([^#]*)/i.exec(url)) || [];
  if (authority === undefined) return { host, path: url };
  return { host: authority, path: rest.startsWith('/') ? rest : `/${rest}` };
}
