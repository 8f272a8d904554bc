import type { PartitionedRows } from '../../fuxi/tables-contract.ts';

/** The SQL tables that were read for a decision, by name. Undefined for one that does not exist. Errors: PermissionDenied. */
export type StoredTables = (name: string) => PartitionedRows | undefined;
