export const ODPS_COMPACT = 'odpsCompact';

export const compactionId = (table: string): string => `sql-compact-${table}`;

/** `infra` implements it with a Temporal client. */
export interface CompactionPort {
  /** Does nothing if the table's compaction is running. */
  startCompaction(table: string): Promise<void>;
}
