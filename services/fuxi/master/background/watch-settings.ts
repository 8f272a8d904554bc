import type { Logger } from '../../../base/log.ts';
import { ensureNode, keepFollowing } from '../../../nuwa/client.ts';
import type { NuwaClient } from '../../../nuwa/contract.ts';
import type { Stored } from '../../settings-contract.ts';

export interface WatchSettingsOptions {
  nuwa: NuwaClient;
  log: Logger;
  signal: AbortSignal;
}

/** Watches operator settings in Nuwa. Resolves once `take` has received the current settings, and continues until `signal` aborts. */
export async function watchSettings<T>(
  stored: Stored<T>,
  take: (settings: [string, T][]) => void,
  { nuwa, log, signal }: WatchSettingsOptions,
): Promise<{ ended: Promise<void> }> {
  const { path: parent } = stored;
  await ensureNode(nuwa, parent);
  const settings = new Map<string, [string, T]>();
  const put = (path: string, value: Uint8Array): void => {
    const found = stored.read({ path, value });
    if (found) settings.set(path, found);
    else log.warn({ path }, 'setting.refused');
  };
  return keepFollowing(nuwa, parent, {
    signal,
    log,
    take(news) {
      if (news.kind === 'snapshot') {
        settings.clear();
        for (const { path, value } of news.nodes) put(path, value);
      } else if (news.event.kind === 'deleted') settings.delete(news.event.path);
      else put(news.event.path, news.event.value!);
      log.info({ path: parent, count: settings.size }, 'settings.changed');
      take([...settings.values()]);
    },
  });
}
