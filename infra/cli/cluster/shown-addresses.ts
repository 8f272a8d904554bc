import type { ClusterInfo } from '../../cluster/cluster-file.ts';
import { SHOWN_ENDPOINTS } from '../../settings.ts';

/** The addresses that `feitian up` and `status` print, one per user-facing service. A role's `shown` has its key in cluster.json and its format. */
export const shownAddresses = (info: Omit<ClusterInfo, 'processes'>): { label: string; text: string }[] =>
  SHOWN_ENDPOINTS.flatMap(({ shown }) => {
    const entry = (info as Readonly<Record<string, unknown>>)[shown.key];
    return entry === undefined ? [] : [{ label: shown.label, text: shown.text(entry as never) }];
  });
