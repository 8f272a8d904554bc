import type { Node } from '../../datasets/client.ts';

/**
 * Finds the table references of a parsed statement that name a CTE, and therefore no table or view of the catalogue. A CTE is in scope in the CTEs after it and in the
 * body of its query. It sees itself only in the recursive half of its `union`.
 * @param scope the names of the enclosing CTEs, in lower case
 */
export function cteReferences(part: unknown, scope: readonly string[] = [], found: Node[] = []): Node[] {
  if (typeof part !== 'object' || part === null) return found;
  const node = part as Node;
  if (node.type === 'BASE_TABLE' && !node.schema_name && scope.includes(String(node.table_name).toLowerCase())) {
    found.push(node);
    return found;
  }
  let visible = scope;
  for (const { key, value } of ((node.cte_map as Node | undefined)?.map ?? []) as { key: string; value: Node }[]) {
    cteReferences(value, visible, found);
    visible = [...visible, key.toLowerCase()];
  }
  for (const field in node) {
    if (field === 'cte_map') continue;
    const isRecursive = node.type === 'RECURSIVE_CTE_NODE' && field === 'right';
    cteReferences(node[field], isRecursive ? [...visible, String(node.cte_name).toLowerCase()] : visible, found);
  }
  return found;
}

/** The references that name no CTE. @param nodes all nodes of the syntax tree, root first */
export function tableReferences(nodes: readonly Node[]): Node[] {
  const ctes = new Set(cteReferences(nodes[0]));
  return nodes.filter((node) => node.type === 'BASE_TABLE' && !ctes.has(node));
}
