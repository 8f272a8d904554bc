/** The results of DuckDB's parser, as plain data. */

/** A node of DuckDB's syntax tree or plan. */
export type Node = Readonly<Record<string, unknown>>;

export function nodesIn(value: unknown): Node[] {
  const nodes: Node[] = [];
  const visit = (each: unknown): void => {
    if (typeof each !== 'object' || each === null) return;
    if (!Array.isArray(each)) nodes.push(each as Node);
    for (const below of Object.values(each)) visit(below);
  };
  visit(value);
  return nodes;
}

/** The result of DuckDB's parser: an error, or the statements. DuckDB can serialise only queries, except pivots with data-dependent columns. */
export interface ParsedSql {
  error: boolean;
  error_type?: string;
  error_message?: string;
  /** Byte offset of the error. */
  position?: string;
  statements?: { node: Node }[];
}
