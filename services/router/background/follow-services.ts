import { hostname } from 'node:os';
import type { Logger } from '../../base/log.ts';
import { parseAddress } from '../../kuafu/client.ts';
import { keepFollowing } from '../../nuwa/client.ts';
import { type FollowUpdate, type NuwaClient, parseServiceInfo, SERVICES_PATH } from '../../nuwa/contract.ts';
import type { InstanceRegistration, Services } from '../core/services.ts';
import { frontendIn } from '../core/table-frontends.ts';

/** Nuwa directory of an application's `web` role: `<application>-web`. */
const WEB_DIRECTORY = /^(.+)-(web)$/;

export interface FollowOptions {
  services: Services;
  caFile?: string | undefined;
  /** Called after a change that matters to requests and connections. */
  onChange(): void;
  signal: AbortSignal;
  log: Logger;
}

/**
 * Mirrors Nuwa's service registry into the router's `services`, until the signal aborts. While Nuwa is unreachable, the last state is kept.
 * @returns after the first snapshot; `ended` resolves when the watch has ended
 */
export async function followServices(nuwa: Pick<NuwaClient, 'follow'>, following: FollowOptions): Promise<{ ended: Promise<void> }> {
  const { onChange, signal, log } = following;
  return keepFollowing(nuwa, SERVICES_PATH, {
    recursive: true,
    signal,
    log,
    onUpdate: (update) => void (applyUpdate(following, update) && onChange()),
  });
}

/** @returns whether anything has changed for requests */
function applyUpdate(following: FollowOptions, update: FollowUpdate): boolean {
  const { services } = following;
  if (update.kind === 'event') return applyEntry(following, update.event.path, update.event.value);
  const present = new Set(update.nodes.map(({ path }) => path));
  const removed = services.paths().filter((path) => !present.has(path));
  return [
    ...removed.map((path) => services.set(path, undefined)),
    ...update.nodes.map(({ path, value }) => applyEntry(following, path, value)),
  ].some(Boolean);
}

function applyEntry({ services, caFile }: FollowOptions, path: string, value?: Uint8Array): boolean {
  const [directory = '', instance] = path.slice(SERVICES_PATH.length + 1).split('/');
  if (instance !== undefined) return services.set(path, value && registeredIn(value, caFile));
  // The directory outlives its instances, so a service that is down can be told from one that does not exist.
  const [, application, role] = WEB_DIRECTORY.exec(directory) ?? [];
  if (application !== undefined) services.add(application, role!);
  return false;
}

/** Parses a registration: a Dayu instance, which names its application, or a process that announces an OTS server (`frontendIn`). */
function registeredIn(value: Uint8Array, caFile: string | undefined): InstanceRegistration | undefined {
  try {
    const { address, pid, attributes } = parseServiceInfo(value);
    const { application, role, version = '' } = attributes;
    if (typeof application !== 'string' || typeof role !== 'string') return frontendIn(attributes, pid, hostname(), caFile);
    const parsed = parseAddress(address);
    if (parsed.scheme !== 'tcp') return undefined;
    const { host, port } = parsed;
    const isPrimary = typeof attributes.primary === 'boolean' ? attributes.primary : undefined;
    return { application, role, version: String(version), host, port, pid, isPrimary, isLeaving: attributes.leaving === true };
  } catch {
    return undefined; // not a service registration
  }
}
