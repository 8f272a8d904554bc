import { z } from 'zod';
import { tryOr } from '../../base/errors.ts';
import { ROUTES_PATH, routerPortsSchema, sharesSchema } from '../../dayu/contract.ts';
import { keepFollowing } from '../../nuwa/client.ts';
import type { FollowUpdate, NuwaClient } from '../../nuwa/contract.ts';
import type { FollowOptions } from './follow-services.ts';

const namesSchema = z.array(z.string());

/** Mirrors Dayu's routes (traffic shares, ports, domains, autoscaled roles) from Nuwa until `signal` aborts. Resolves after the first snapshot. */
export async function followRoutes(
  nuwa: Pick<NuwaClient, 'follow'>,
  { services, onChange, signal, log }: FollowOptions,
): Promise<{ ended: Promise<void> }> {
  const applySetting = (path: string, value: Uint8Array | undefined): void => {
    const [application, what] = path.slice(ROUTES_PATH.length + 1).split('/');
    if (what === 'shares') services.setShares(application!, parseSetting(sharesSchema, value));
    if (what === 'scaled') services.setScaled(application!, parseSetting(namesSchema, value) ?? []);
    if (what === 'ports') services.setPorts(application!, parseSetting(routerPortsSchema, value) ?? {});
    if (what === 'domains') services.setDomains(application!, parseSetting(namesSchema, value) ?? []);
  };
  const onUpdate = (update: FollowUpdate): void => {
    if (update.kind === 'event') applySetting(update.event.path, update.event.value);
    else {
      services.clearRoutes();
      for (const { path, value } of update.nodes) applySetting(path, value);
    }
    onChange();
  };
  return keepFollowing(nuwa, ROUTES_PATH, { recursive: true, signal, log, onUpdate });
}

function parseSetting<T>(schema: z.ZodType<T>, value: Uint8Array | undefined): T | undefined {
  return tryOr(() => value && schema.parse(JSON.parse(Buffer.from(value).toString())), undefined);
}
