/** Maximum number of nested fields in a column. Their Parquet and Iceberg field ids derive from the column's id, so they need not be stored. */
export const NESTED_FIELDS_MAX = 2 ** 14;

/** Generates the ids of a column's nested fields, in pre-order. For column 3 they start at 3 * 2^14 + 1. */
export function fieldNumbers(column: number): () => number {
  let within = 0;
  return () => column * NESTED_FIELDS_MAX + ++within;
}
