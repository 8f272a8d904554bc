import { messageOf } from '../../base/errors.ts';
import type { Logger } from '../../base/log.ts';
import { type NuwaClient, parseServiceInfo, type RegisteredService, SERVICES_PATH } from '../contract.ts';
import { keepFollowing } from './keep-following.ts';

export interface ServiceInstance extends RegisteredService {
  /** The name of the instance within its service. */
  readonly instance: string;
  /** The revision (Nuwa's change counter) that created the registration. Each start of an instance creates a new one. */
  readonly registration: number;
}

export interface ServiceFollower {
  /** Called when an instance has registered or changed its registration, and for every instance after changes were missed. */
  up(instance: ServiceInstance): void;
  /** Called when the registration of an instance is gone. */
  down(instance: string): void;
  signal: AbortSignal;
  log: Logger;
}

/**
 * Reports which instances of a service are up. A registration ends when its process removes it, or when Nuwa has had no keepalive from that process
 * for `SESSION_TTL_MS_DEFAULT`. All parts of Feitian that act on the death of a node learn of it in this way, so they see the same nodes at the same
 * time (docs/design/node-death.md). While Nuwa does not answer, nothing is reported. An unreadable registration is logged and skipped.
 *
 * @returns after all current instances were reported; `ended` resolves when the watch has ended.
 */
export function followService(
  nuwa: Pick<NuwaClient, 'follow'>,
  service: string,
  { up, down, signal, log }: ServiceFollower,
): Promise<{ ended: Promise<void> }> {
  const directory = `${SERVICES_PATH}/${service}`;
  const nameOf = (path: string): string => path.slice(directory.length + 1);
  const registrations = new Map<string, number>();

  const put = (path: string, value: Uint8Array, registration: number): void => {
    let info: RegisteredService;
    try {
      info = parseServiceInfo(value);
    } catch (error) {
      log.warn({ path, reason: messageOf(error) }, 'nuwa.registration.unreadable');
      return;
    }
    const instance = nameOf(path);
    registrations.set(instance, registration);
    up({ ...info, instance, registration });
  };
  const remove = (instance: string): void => {
    if (registrations.delete(instance)) down(instance);
  };

  return keepFollowing(nuwa, directory, {
    signal,
    log,
    onUpdate(update) {
      if (update.kind === 'snapshot') {
        const present = new Set(update.nodes.map(({ path }) => nameOf(path)));
        for (const instance of [...registrations.keys()]) if (!present.has(instance)) remove(instance);
        for (const { path, value, createRevision } of update.nodes) put(path, value, createRevision);
      } else {
        const { kind, path, value, revision } = update.event;
        if (kind === 'deleted') remove(nameOf(path));
        else put(path, value!, (kind === 'changed' && registrations.get(nameOf(path))) || revision);
      }
    },
  });
}
