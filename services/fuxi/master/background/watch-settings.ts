import type { Logger } from '../../../base/log.ts';
import { ensureNode, keepFollowing } from '../../../nuwa/client.ts';
import type { NuwaClient } from '../../../nuwa/contract.ts';
import type { StoredSettings } from '../../settings-contract.ts';

export interface WatchSettingsOptions {
  nuwa: NuwaClient;
  log: Logger;
  signal: AbortSignal;
}

/** Passes settings in Nuwa, such as quota groups, to `onChange` for FuxiMaster. Resolves after the first call; keeps watching until aborted. */
export async function watchSettings<T>(
  stored: StoredSettings<T>,
  onChange: (settings: [string, T][]) => void,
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
    onUpdate(update) {
      if (update.kind === 'snapshot') {
        settings.clear();
        for (const { path, value } of update.nodes) put(path, value);
      } else if (update.event.kind === 'deleted') settings.delete(update.event.path);
      else put(update.event.path, update.event.value!);
      log.info({ path: parent, count: settings.size }, 'settings.changed');
      onChange([...settings.values()]);
    },
  });
}
