/** Decides where the kernel sends the connections for a database's port. It follows the same registrations as the router's own connections. */
import { isNoLongerPrimary, primaryOf } from './primary.ts';
import type { Instance, Service } from './services.ts';

/** With a probe every 5 s, about as long as TCP keep-alive needs to end the router's own connections to a dead host. */
export const FAILED_PROBES_MAX = 4;

/** How this host reaches an instance. `source` is its own address on that route. Both addresses are IPv4. */
export interface Path {
  source: string;
  host: string;
  port: number;
}

export interface BypassRoute {
  /** The router's port. */
  port: number;
  to: Path;
  /** `open`: takes new connections. `kept`: only established ones continue. `fenced`: only their resets pass. */
  state: 'open' | 'kept' | 'fenced';
}

/** `path` is that of the last probe that connected, and `failures` counts the probes since. */
export interface Probe {
  path?: Path | undefined;
  failures: number;
}

export interface PrimaryRoute extends BypassRoute {
  instance: Instance;
}

/** A route never changes its instance: it is `fenced` first, and the caller forgets it when it has ended its connections. */
export function nextRoute(
  port: number,
  route: PrimaryRoute | undefined,
  service: Service | undefined,
  probeOf: (instance: Instance) => Probe | undefined,
): PrimaryRoute | undefined {
  const primary = service && primaryOf(service);
  if (!route) {
    const probe = primary && probeOf(primary);
    return primary && probe?.path && probe.failures === 0 ? { port, instance: primary, to: probe.path, state: 'open' } : undefined;
  }
  const { path = route.to, failures = 0 } = probeOf(route.instance) ?? {};
  const isReplaced = service?.application !== route.instance.application || isNoLongerPrimary(route.instance, service);
  const isLost = failures >= FAILED_PROBES_MAX || path.source !== route.to.source || path.host !== route.to.host;
  if (route.state === 'fenced' || isReplaced || isLost) return { ...route, state: 'fenced' };
  return { ...route, instance: primary ?? route.instance, state: primary && failures === 0 ? 'open' : 'kept' };
}
