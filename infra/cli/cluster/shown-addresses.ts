import type { ClusterInfo } from '../../directory/cluster-file.ts';
import { SHOWN_ENDPOINTS } from '../../roles/settings.ts';

/** The addresses that `feitian up` and `status` print, one per user-facing service. */
export const shownAddresses = (info: Omit<ClusterInfo, 'processes'>): { label: string; text: string }[] =>
  SHOWN_ENDPOINTS.flatMap(({ advertised }) => {
    const entry = (info as Readonly<Record<string, unknown>>)[advertised.clusterFileKey];
    return entry === undefined ? [] : [{ label: advertised.label, text: advertised.formatEntry(entry as never) }];
  });
