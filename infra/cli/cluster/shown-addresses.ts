import type { ClusterInfo } from '../../cluster/cluster-file.ts';
import { SHOWN_ENDPOINTS } from '../../settings.ts';

/** The user-facing addresses of a cluster's services, with labels. */
export const shownAddresses = (info: Omit<ClusterInfo, 'processes'>): { label: string; text: string }[] =>
  SHOWN_ENDPOINTS.flatMap(({ shown }) => {
    const entry = (info as Readonly<Record<string, unknown>>)[shown.key];
    return entry === undefined ? [] : [{ label: shown.label, text: shown.text(entry as never) }];
  });
