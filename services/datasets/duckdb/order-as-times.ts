/**
 * ISO times such as `2025-10-26T02:30:00+02:00` are text, which a query returns as it is written. Wherever the query orders them, it is rewritten to
 * order by a key that has their UTC time. The key of any other text is that text, and other types have none. So it is safe to try the key on every
 * expression that mentions such a column, and to let DuckDB tell which of them are text.
 */
import type { DuckDBConnection } from '@duckdb/node-api';
import { messageOf } from '../../base/errors.ts';
import type { TableColumn } from '../contract.ts';
import { editExactly } from '../core/duckdb-json.ts';
import { beginsShape } from '../core/iso-times.ts';
import { sqlName } from '../core/sql-name.ts';
import { aggregates } from './analyze-query.ts';
import { ordersText } from './date-uses.ts';
import type { NamedTable } from './numbers-in-text.ts';
import { nodesOfQueries, operandsOf, orderedOperandsOf, orders, ordersList, textOf } from './regional-uses.ts';
import { deserializeSql, expressionSql, type Node, nodesIn, type ParsedSql, parseSql, serializeSql } from './syntax-tree.ts';
import { columnNameOf, groupsOf } from './trace-columns.ts';

/** The spellings that DuckDB does not cast. */
const OTHER_FORMATS = ['T', ' ']
  .flatMap((gap) => ['%z', ' %z', ':%S %z', ':%S.%n %z'].map((end) => `'%Y-%m-%d${gap}%H:%M${end}'`))
  .join(', ');
const TIME = `coalesce(try_cast(x as timestamptz), try_strptime(x, [${OTHER_FORMATS}]))`;
const UTC = `coalesce(case when regexp_matches(x, '^ *[0-9]{4}[-/]') then make_timestamp(epoch_us(${TIME}))::varchar end, x)`;
/** Expressions of `x`. A sort key ends with the text, which breaks ties, and which `max` takes out again. `||` hides a key from `ordersText`. */
const TEMPLATES = { utc: `${UTC} || ''`, sortKey: `${UTC} || chr(1) || x`, textOfKey: 'string_split(x, chr(1))[-1]' };
const NOT_TEXT = /No function matches the given name and argument types '(regexp_matches|try_strptime)\(/;

type Template = keyof typeof TEMPLATES;
/** Replaces a node of the tree by a template, with that node for `x`. */
type Wrap = (node: Node, template: Template) => void;

/**
 * Refuses a query that orders times of several shapes where no key can stand, as in a pivot.
 * @param allTexts the query and its views, which may rename a column
 */
export async function rewriteTimeOrders(
  connection: DuckDBConnection,
  sql: string,
  tables: readonly Pick<NamedTable, 'columns'>[],
  allTexts: readonly string[],
): Promise<{ sql: string; problem?: string }> {
  const columns = tables.flatMap((table) => table.columns);
  const withTimes = columns.filter(({ times, isNeeded }) => times && !isNeeded);
  if (withTimes.length === 0) return { sql };
  const hasTimes = timesFinder(await nodesOfQueries(connection, allTexts), withTimes);
  const { rewritten, isComplete } = await withKeys(connection, sql, withTimes, hasTimes);
  if (isComplete) return { sql: rewritten };
  const nodes = await nodesOfQueries(connection, [rewritten]);
  const positionOf = (column: TableColumn): number | undefined => (tables.length === 1 ? columns.indexOf(column) : undefined);
  const mayBeMixed = ({ times }: TableColumn): boolean => Boolean(times!.isMixed || (times!.isOfBounds && nodes.some(isPivot)));
  const ordered = withTimes.find((column) => mayBeMixed(column) && ordersText(nodes, column.name.toLowerCase(), positionOf(column)));
  return { sql: rewritten, ...(ordered && { problem: orderedAsText(ordered) }) };
}

const isPivot = ({ type }: Node): boolean => type === 'PIVOT';

const orderedAsText = ({ name }: TableColumn): string =>
  `${name} has times whose offsets or lengths may differ, and the query orders their text. Write ${sqlName(name)}::timestamptz where it first selects them`;

async function withKeys(
  connection: DuckDBConnection,
  sql: string,
  columns: readonly TableColumn[],
  hasTimes: (node: Node) => boolean,
): Promise<{ rewritten: string; isComplete: boolean }> {
  const written = await serializeSql(connection, sql);
  // A pivot has no syntax tree.
  if (JSON.parse(written).error) return { rewritten: sql, isComplete: false };
  const nodes = nodesIn(JSON.parse(written));
  const names = await defaultNames(connection, written, hasTimes);
  const wrap = await createWrap(connection);
  const aggregateNames = await aggregates(connection);
  const resultColumns = await resultColumnsOf(connection, sql);
  const selectAll = (await parseSql(connection, 'from (select 1)')).statements![0]!.node;
  const sitesIn = (tree: unknown): Node[] => {
    const root = (tree as ParsedSql).statements![0]!.node;
    for (const [i, item] of selectedIn(tree).entries()) if (names.has(i)) Object.assign(item, { alias: names.get(i) });
    for (const node of nodesIn(tree)) if (isUnionSortedBy(node, hasTimes)) sortOutside(node, selectAll);
    for (const select of nodesIn(tree).filter(({ type }) => type === 'SELECT_NODE')) {
      resolveSortKeys(select, hasTimes, select === root ? resultColumns : []);
      resolveGroups(select, aggregateNames);
    }
    // Inner ones come first, so that wrapping a node moves none that is still to be changed.
    return nodesIn(tree)
      .filter((node) => orderedBy(node).some(hasTimes) && !comparesLocalTime(node, columns))
      .reverse();
  };
  const withKeysAt = (indexes: readonly number[]): string =>
    editExactly(written, (tree) => {
      for (const [i, site] of sitesIn(tree).entries()) if (indexes.includes(i)) addKeys(site, wrap);
      return tree;
    });

  const accepted: number[] = [];
  let rewritten = sql;
  let isComplete = !nodes.some((node) => ordersUnnamedColumns(node) || ordersList(node));
  for (const i of sitesIn(JSON.parse(written)).keys()) {
    try {
      const candidate = await deserializeSql(connection, withKeysAt([...accepted, i]));
      (await connection.prepare(candidate)).destroySync();
      accepted.push(i);
      rewritten = candidate;
    } catch (error) {
      if (!NOT_TEXT.test(messageOf(error))) isComplete = false;
    }
  }
  return { rewritten, isComplete };
}

/** @returns whether an expression mentions one of the columns, or an alias of something that does */
function timesFinder(nodes: readonly Node[], columns: readonly TableColumn[]): (expression: Node) => boolean {
  const names = new Set(columns.map(({ name }) => name.toLowerCase()));
  const hasTimes = (expression: Node): boolean =>
    nodesIn(expression).some((node) => ((node.column_names ?? []) as string[]).some((name) => names.has(name.toLowerCase())));
  let known = 0;
  while (known < names.size) {
    known = names.size;
    for (const node of nodes) if (node.class && node.alias && hasTimes(node)) names.add(String(node.alias).toLowerCase());
  }
  return hasTimes;
}

const selectedIn = (tree: unknown): Node[] => nodesIn(tree).flatMap((node) => (node.select_list ?? []) as Node[]);

/** DuckDB names a result's column after its expression, which the keys would change. @returns those names, by index in `selectedIn` */
async function defaultNames(
  connection: DuckDBConnection,
  written: string,
  hasTimes: (node: Node) => boolean,
): Promise<Map<number, string>> {
  const names = new Map<number, string>();
  for (const [i, item] of selectedIn(JSON.parse(written)).entries()) {
    const mayChange = !item.alias && !hasStar(item) && nodesIn(item).some((node) => orderedBy(node).some(hasTimes));
    if (mayChange) names.set(i, await expressionSql(connection, item));
  }
  return names;
}

async function createWrap(connection: DuckDBConnection): Promise<Wrap> {
  const trees = new Map<string, Node>();
  for (const [name, sql] of Object.entries(TEMPLATES)) trees.set(name, selectedIn(await parseSql(connection, `select ${sql}`))[0]!);
  return (node, template) => {
    const x = { ...node, alias: '' };
    const fill = (key: string, value: Node): unknown => {
      if (key === 'query_location') return undefined;
      return value?.class === 'COLUMN_REF' ? x : value;
    };
    replaceNode(node, { ...JSON.parse(JSON.stringify(trees.get(template)), fill), alias: node.alias });
  };
}

function replaceNode(node: Node, replacement: Node): void {
  for (const key of Object.keys(node)) Reflect.deleteProperty(node, key);
  Object.assign(node, replacement);
}

async function resultColumnsOf(connection: DuckDBConnection, sql: string): Promise<Node[]> {
  const query = await connection.prepare(sql);
  const names = Array.from({ length: query.columnCount }, (_, i) => query.columnName(i));
  query.destroySync();
  return names.map((name) => ({ class: 'COLUMN_REF', type: 'COLUMN_REF', column_names: [name] }));
}

/**
 * Puts the selected expressions in place of `all`, and of their positions and aliases, which have another meaning inside a key.
 * @param resultColumns those of the select, if they are known
 */
function resolveSortKeys(select: Node, hasTimes: (node: Node) => boolean, resultColumns: readonly Node[]): void {
  const items = select.select_list as Node[];
  const modifier = (select.modifiers as Node[]).find(({ orders }) => orders);
  if (!modifier) return;
  const byPosition = items.some(hasStar) ? resultColumns : items;
  const selectedBy = (key: Node): readonly Node[] => {
    if (key.class === 'STAR') return key.expr ? [] : byPosition;
    if (key.class === 'CONSTANT') return byPosition.filter((_, i) => i + 1 === (key.value as Node).value);
    return items.filter(({ alias }) => String(alias).toLowerCase() === String(key.column_names).toLowerCase());
  };
  const resolved = (modifier.orders as Node[]).flatMap((order) => {
    const selected = selectedBy(order.expression as Node);
    if (!selected.some(hasTimes)) return [order];
    // As a sort key, a constant would be a position.
    const varying = selected.filter((item) => item.class !== 'CONSTANT');
    return varying.map((item) => ({ ...order, expression: { ...structuredClone(item), alias: '' } }));
  });
  Object.assign(modifier, { orders: resolved });
}

function isUnionSortedBy({ type, modifiers }: Node, hasTimes: (node: Node) => boolean): boolean {
  if (type !== 'SET_OPERATION_NODE') return false;
  const keys = (modifiers as Node[]).flatMap(({ orders = [] }) => orders as Node[]);
  return keys.some((key) => hasTimes(key) || ordersUnnamedColumns(key));
}

/** Moves the `order by` of a union, which takes only plain columns, to a select around it. */
function sortOutside(union: Node, selectAll: Node): void {
  const { modifiers } = union;
  const select: Node = JSON.parse(JSON.stringify(selectAll), (key, value) => (key === 'query_location' ? undefined : value));
  Object.assign((select.from_table as Node).subquery as Node, { node: { ...union, modifiers: [] } });
  replaceNode(union, { ...select, modifiers });
}

/** Lists the groups of `group by all`, which DuckDB does not let an expression sort. */
function resolveGroups(select: Node, aggregateNames: ReadonlySet<string>): void {
  if (select.aggregate_handling !== 'FORCE_AGGREGATES' || (select.select_list as Node[]).some(hasStar)) return;
  const isAggregate = (node: Node): boolean => node.class === 'WINDOW' || aggregateNames.has(String(node.function_name));
  const groups = groupsOf(select, isAggregate)[0]!.filter((item) => nodesIn(item).some(columnNameOf));
  if (groups.length === 0) return;
  Object.assign(select, {
    aggregate_handling: 'STANDARD_HANDLING',
    group_expressions: groups.map((item) => ({ ...structuredClone(item), alias: '' })),
    group_sets: [[...groups.keys()]],
  });
}

const isSortKey = (node: Node): boolean => 'null_order' in node;

/** The expressions that a sort key, a comparison or a function such as `max` orders. */
function orderedBy(node: Node): Node[] {
  if (isSortKey(node)) return [node.expression as Node];
  if (!orders(node) || ordersList(node)) return [];
  if (!node.function_name) return operandsOf(node);
  // Further operands are a count or a filter.
  return orderedOperandsOf(node).slice(0, /^(least|greatest)$/.test(String(node.function_name)) ? undefined : 1);
}

function addKeys(site: Node, wrap: Wrap): void {
  const isComparison = !isSortKey(site) && !site.function_name;
  for (const operand of orderedBy(site)) wrap(operand, isComparison ? 'utc' : 'sortKey');
  if (/^(min|max|least|greatest)$/.test(String(site.function_name))) wrap(site, 'textOfKey');
}

/** Whether the node compares times of one shape with literals that are written like them. Their text is then in the right order. */
function comparesLocalTime(node: Node, columns: readonly TableColumn[]): boolean {
  const operands = orderedBy(node);
  const literals = operands.flatMap((operand) => textOf(operand) ?? []);
  if (literals.length === 0 || literals.length < operands.length - 1) return false;
  const named = columns.filter(({ name }) => operands.some((operand) => columnNameOf(operand) === name.toLowerCase()));
  const fits = ({ times }: TableColumn): boolean => !times!.isMixed && literals.every((literal) => beginsShape(literal, times!.shape));
  return (named.length > 0 ? named : columns).every(fits);
}

const hasStar = (item: Node): boolean => item.class === 'STAR' || operandsOf(item).some(hasStar);

/** As `order by all` and `order by 2` may. */
const ordersUnnamedColumns = (node: Node): boolean =>
  orderedBy(node).some((operand) => hasStar(operand) || (isSortKey(node) && operand.class === 'CONSTANT'));
