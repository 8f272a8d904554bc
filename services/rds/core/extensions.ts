import type { Database } from '../contract.ts';

export const STATISTICS_EXTENSION = 'pg_stat_statements';

/** Adds the library that one of `extensions` needs at the start of Postgres. Returns `parameters` itself if nothing is missing. */
export function withPreloaded(parameters: Database['parameters'], extensions: readonly string[]): Database['parameters'] {
  const loaded = (parameters.shared_preload_libraries ?? '').split(/\s*,\s*/).filter(Boolean);
  if (!extensions.includes(STATISTICS_EXTENSION) || loaded.includes(STATISTICS_EXTENSION)) return parameters;
  return { ...parameters, shared_preload_libraries: [...loaded, STATISTICS_EXTENSION].join(',') };
}
