/**
 * Finds how a query uses a column of locale-formatted ("regional") numbers such as `1.234,50`. Comparing, sorting or casting such text gives wrong
 * answers, so the column becomes numeric, unless the query only selects it or applies string functions. A query that needs both is refused.
 */
import type { DuckDBConnection } from '@duckdb/node-api';
import { parseWithPivots } from './pivot-tree.ts';
import { type Node, nodesIn } from './syntax-tree.ts';

export type Use = 'text' | 'values' | 'both';

const TEXT_FUNCTION =
  /^(replace|regexp_\w+|translate|!?~~\*?|\w*like_escape|contains|starts_with|ends_with|prefix|suffix|(char_|str)?len(gth)?|substr(ing)?|left|right|split(_part)?|str(ing)?_split|lower|upper|strpos|position|instr|[lr]pad|reverse|concat(_ws)?|\|\||string_agg|(try_)?strptime)$/;
/** These functions take text and return it nearly unchanged, so the use of their result matters too. */
const KEEPS_TEXT = /^[lr]?trim$/;
const PLAIN_NUMBER = /^-?\d+(\.(\d{1,2}|\d{4,}))?$/;

/** Stands in for a query for which even `parseWithPivots` has no syntax tree. */
export const OPAQUE_PIVOT: Node = { type: 'PIVOT' };

/** @param texts a query and its views */
export async function nodesOfQueries(connection: DuckDBConnection, texts: readonly string[]): Promise<Node[]> {
  const queries: Node[] = [];
  for (const text of texts) {
    const { statements } = await parseWithPivots(connection, text);
    queries.push(statements?.[0]?.node ?? OPAQUE_PIVOT);
  }
  return nodesIn(queries);
}

/** @param name in lowercase */
export function numberUseOf(nodes: readonly Node[], name: string): Use {
  const equalsText = (node: Node): boolean => isEquality(node) && hasTextLiteral(node);
  const { hasTextUses, isCompared, isRedefined, isOnlySelected } = findUses(nodes, name, { equalsText });
  const needsNumbers = isCompared || nodes.some(hidesNames);
  if (hasTextUses) return needsNumbers && !isRedefined ? 'both' : 'text';
  return isOnlySelected && !needsNumbers && !nodes.some(combinesRows) ? 'text' : 'values';
}

interface UseRules {
  /** Whether the node tests for equality with text, rather than with a value. */
  equalsText(node: Node): boolean;
  /** The column's position in `select *`, if that is known. */
  position?: number | undefined;
  /** The name is that of a key in JSON, or of a list. */
  isNested?: boolean;
  /** The name is that of a map, so the values of all its keys count. */
  isMap?: boolean | undefined;
  /** An expression that passes the column's values on, such as `lag`, counts as the column. */
  followsValues?: boolean;
  /** References with the column's name that mean something else. */
  others?: ReadonlySet<Node> | undefined;
}

interface ColumnUses {
  isColumn(node: Node): boolean;
  hasTextUses: boolean;
  /** It is sorted, or is the operand of something that does not take text. */
  isCompared: boolean;
  /** It is sorted, or is the operand of something that orders, such as `max` or `<`. */
  isOrdered: boolean;
  /** The query converts the column itself, as in `replace(amount, ',', '.')::double as amount`. Other uses then mean that result. */
  isRedefined: boolean;
  isOnlySelected: boolean;
}

export function findUses(
  nodes: readonly Node[],
  name: string,
  { equalsText, position, isNested, isMap, followsValues, others }: UseRules,
): ColumnUses {
  const takesText = (node: Node): boolean =>
    TEXT_FUNCTION.test(String(node.function_name)) || (!isNested && takesCharacters(node)) || equalsText(node);
  const names = new Set([name]);
  /** Whether the node is the column, possibly wrapped in text-preserving functions. */
  const isColumn = (node: Node): boolean => {
    if (others?.has(node)) return false;
    if (node.class === 'COLUMN_REF')
      return (node.column_names as string[]).slice(isMap ? -2 : -1).some((each) => names.has(each.toLowerCase()));
    if (followsValues && passedOn(node).some(isColumn)) return true;
    if (!isNested || !extracts(node)) return keepsText(node) && isColumn(operandsOf(node)[0]!);
    const [container, selector] = operandsOf(node);
    const key = selector && lastKeyOf(selector);
    return key === name || ((key === undefined || isMap === true) && isColumn(container!));
  };
  const addNames = (node: Node): void => {
    if (node.alias && node.class && isColumn(node)) names.add(String(node.alias).toLowerCase());
    const isUnnested = node.type === 'TABLE_FUNCTION' && isColumn(node.function as Node);
    if (isUnnested) names.add(((node.column_name_alias as string[])[0] ?? 'unnest').toLowerCase());
    for (const value of unpivotedAs(node, names)) names.add(value.toLowerCase());
  };
  // Inner queries come last, and name what the outer ones use.
  for (const node of [...nodes.toReversed(), ...nodes]) addNames(node);

  const parents = nodes.filter((node) => node.class && operandsOf(node).some(isColumn));
  const textUses = parents.filter((node) => keepsText(node) || takesText(node));
  const selected = nodes.flatMap((node) => (node.select_list ?? []) as Node[]);
  const hasStar = selected.some((item) => item.class === 'STAR');
  const isSorted = nodes.some((node) =>
    sortKeysOf(node).some((key) => {
      const items = selectListOf(node);
      if (key.class === 'STAR') return hasStar || items.some(isColumn);
      if (key.class !== 'CONSTANT' || items.length === 0) return isColumn(key);
      const index = Number((key.value as Node).value) - 1;
      if (position !== undefined && node.select_list && selectsWholeTable(node)) return index === position;
      return items.some((item) => item.class === 'STAR') || isColumn(items[index] ?? {});
    }),
  );
  const converts = (item: Node): boolean => nodesIn(item).some((node) => takesText(node) && textUses.includes(node));
  return {
    isColumn,
    hasTextUses: textUses.length > 0,
    isCompared: isSorted || parents.some((node) => !textUses.includes(node) && !takesEither(node)),
    isOrdered: isSorted || parents.some((node) => orders(node) && orderedOperandsOf(node).some(isColumn)),
    isRedefined: selected.some((item) => names.has(String(item.alias).toLowerCase()) && converts(item)),
    isOnlySelected: names.size === 1 && nodes.filter(isColumn).every((node) => selected.includes(node)),
  };
}

const PASSES_ON =
  /^(list|array_agg|any_value|arbitrary|(first|last)(_value)?|nth_value|lag|lead|mode|arg_?(min|max)|(min|max)_by|list_distinct|unnest|nullif)$/;

/** The operands whose values an expression returns unchanged, perhaps in a list. */
function passedOn(node: Node): Node[] {
  if (node.class === 'CASE' || node.type === 'OPERATOR_COALESCE') return operandsOf(node);
  return PASSES_ON.test(String(node.function_name)) ? ((node.children ?? []) as Node[]).slice(0, 1) : [];
}

/** The columns in which an unpivot returns the values of one of these. */
function unpivotedAs(node: Node, names: ReadonlySet<string>): string[] {
  if (node.type !== 'PIVOT' || (node.aggregates as Node[]).length > 0) return [];
  const isNamed = (name: unknown): boolean => names.has(String(name).toLowerCase());
  const selectsIt = ({ class: kind, expr, exclude_list, value }: Node): boolean =>
    kind === 'STAR' ? !expr && !(exclude_list as string[]).some(isNamed) : isNamed(value);
  return nodesIn(node.pivots).some(selectsIt) ? (node.unpivot_names as string[]) : [];
}

/** A union has the columns of its first query. */
const selectListOf = (node: Node): Node[] =>
  node.type === 'SET_OPERATION_NODE' ? selectListOf(node.left as Node) : ((node.select_list ?? []) as Node[]);

/** Whether the query is a plain `select *` of one table, without a CTE. */
function selectsWholeTable({ select_list, from_table, cte_map }: Node): boolean {
  const [star, ...others] = select_list as Node[];
  const isPlainStar = star?.class === 'STAR' && !star.expr && (star.exclude_list as unknown[]).length === 0;
  return (
    isPlainStar && others.length === 0 && (from_table as Node).type === 'BASE_TABLE' && ((cte_map as Node).map as unknown[]).length === 0
  );
}

/** The direct child expressions of a node, except subqueries, sort keys and window partitions. */
export function operandsOf(node: Node): Node[] {
  const below = (value: unknown): Node[] => {
    if (typeof value !== 'object' || value === null) return [];
    return 'class' in value ? [value as Node] : Object.values(value).flatMap(below);
  };
  return Object.entries(node).flatMap(([key, value]) =>
    ['subquery', 'order_bys', 'orders', 'partitions'].includes(key) ? [] : below(value),
  );
}

/** Returns the sort keys of a query, an aggregate or a window. */
const sortKeysOf = (node: Node): Node[] =>
  (node.class ? [node, (node.order_bys ?? {}) as Node] : ((node.modifiers ?? []) as Node[]))
    .flatMap((each) => (each.orders ?? []) as Node[])
    .map((order) => order.expression as Node);

export const textOf = (node: Node): string | undefined =>
  node.class === 'CONSTANT' && ((node.value as Node).type as Node).id === 'VARCHAR' ? String((node.value as Node).value) : undefined;

/** Whether an operand is a string literal that is not meant as a number: `'1.000'` and `''` are text, while `'20.5'` is a number. */
export const hasTextLiteral = (node: Node): boolean => operandsOf(node).some((operand) => !PLAIN_NUMBER.test(textOf(operand) ?? '0'));

function keepsText(node: Node): boolean {
  if (node.class === 'CAST') return (node.cast_type as Node).id === 'VARCHAR';
  return (
    KEEPS_TEXT.test(String(node.function_name)) ||
    ((node.function_name === 'nullif' || node.type === 'OPERATOR_COALESCE') && hasTextLiteral(node))
  );
}

/** `arg_max(a, b)` orders only by `b`. */
export const orderedOperandsOf = (node: Node): Node[] => operandsOf(node).slice(/^arg|_by$/.test(String(node.function_name)) ? 1 : 0);

export const isEquality = (node: Node): boolean => /^COMPARE_(EQUAL|NOTEQUAL|IN|NOT_IN)$/.test(String(node.type));

/** These order values that have no expression of their own, so no sort key can take their place. */
export const ordersList = (node: Node): boolean =>
  /^((list|array)_(min|max|median|(reverse_)?sort)|median|quantile(_disc)?)$/.test(String(node.function_name));

export const orders = (node: Node): boolean =>
  /^(min|max|(arg_?(min|max)|(min|max)_by)|least|greatest)$/.test(String(node.function_name)) ||
  ordersList(node) ||
  /^COMPARE_((LESS|GREATER)THAN\w*|(NOT_)?BETWEEN)$/.test(String(node.type));

/** As `o['d']`, `l[1].d`, `o->>'d'` and `unnest(l)` do. DuckDB parses `o->'d'` as a lambda. */
const extracts = (node: Node): boolean =>
  /^((ARRAY|STRUCT)_EXTRACT|LAMBDA)$/.test(String(node.type)) ||
  /^(->>|(struct|list|array|json)_extract\w*|json_value|unnest|map_(values|entries|extract\w*)|element_at)$/.test(
    String(node.function_name),
  );

/** The key in `'d'`, `'$.o.d[0]'` or `'/o/d'`, in lowercase. Undefined for an index. */
const lastKeyOf = (selector: Node): string | undefined =>
  textOf(selector)
    ?.toLowerCase()
    .replace(/^[$/].*?([^./"[]+)"?(\[[^\]]*\])*$/, '$1');

const takesCharacters = (node: Node): boolean => /^ARRAY_(SLICE|EXTRACT)$/.test(String(node.type));

const takesEither = (node: Node): boolean => node.function_name === 'count' || /^OPERATOR_IS_(NOT_)?NULL$/.test(String(node.type));

/** Whether the node can reference a column without naming it. */
const hidesNames = (node: Node): boolean =>
  /^(POSITIONAL_REFERENCE|PIVOT|SHOW_REF)$/.test(String(node.type)) ||
  (node.class === 'STAR' && node.columns === true && Boolean(node.expr)) ||
  (node.class === 'FUNCTION' && operandsOf(node).some((operand) => operand.class === 'STAR')) ||
  ((node.column_name_alias ?? node.aliases ?? []) as string[]).length > 0;

/** Whether the node compares values implicitly, as DISTINCT does. `1,5` equals `1,50` only as a number. */
const combinesRows = (node: Node): boolean =>
  /^(SET_OPERATION_NODE|DISTINCT_MODIFIER)$/.test(String(node.type)) ||
  node.class === 'SUBQUERY' ||
  node.ref_type === 'NATURAL' ||
  node.aggregate_handling === 'FORCE_AGGREGATES' ||
  [node.using_columns, node.group_expressions].some((list) => Array.isArray(list) && list.length > 0);
