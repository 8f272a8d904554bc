/**
 * DynamoDB's `Query` and `Scan`. Both read one page of items from a range of storage keys (store/keys.ts). `tableForItemCall` finds the table, checks
 * the caller's right, and charges the request against the rate limits.
 */
import type { Item } from '../contract.ts';
import { consumedCapacity, readUnits } from '../core/capacity.ts';
import { invalid } from '../core/errors.ts';
import { conditionHolds, pathsOf } from '../core/expressions/condition.ts';
import { project } from '../core/expressions/path.ts';
import { bindKeyTests, checkStartsWithin } from '../core/requests/key-condition.ts';
import { boundedInteger, checkPageRequest, type PageRequest, parsePageRequest } from '../core/requests/page-request.ts';
import { allKeyNames, type Index, keyNames, projectToIndex, type Table } from '../core/table.ts';
import { itemBytes, pick } from '../core/value.ts';
import { entryKey, itemKey, type Range, rangeAfter, rangeOf, segmentRange } from '../store/keys.ts';
import { readRange } from '../store/read.ts';
import { type Call, type Operation, tableForItemCall } from './call.ts';

/** Maximum size of the items read for one page, before filtering. */
const PAGE_BYTES_MAX = 2 ** 20;
const SEGMENTS_MAX = 1_000_000;

interface Source {
  readonly table: Table;
  readonly index: Index | undefined;
  readonly range: Range;
  readonly isForward: boolean;
}

export const query: Operation = async (call, fields) => {
  const request = parsePageRequest('Query', fields);
  const isForward = fields.boolean('ScanIndexForward') ?? true;
  const table = await tableForItemCall(call, 'read', request.tableName);
  const index = checkPageRequest(table, request);
  const condition = bindKeyTests(request.keyTests, index ?? table);
  if (request.start) checkStartsWithin(condition, request.start);
  const [filteredKey] = (request.filter ? pathsOf(request.filter) : []).find(([name]) => keyNames(index ?? table).includes(name)) ?? [];
  if (filteredKey !== undefined)
    throw invalid(
      `${fields.has('QueryFilter') ? 'QueryFilter' : 'Filter Expression'} can only contain non-primary key attributes: Primary key attribute: ${filteredKey}`,
    );
  return answerPage(call, request, { table, index, range: rangeOf(condition), isForward });
};

export const scan: Operation = async (call, fields) => {
  const segment = boundedInteger(fields, 'Segment', { max: SEGMENTS_MAX - 1 });
  const total = boundedInteger(fields, 'TotalSegments', { min: 1, max: SEGMENTS_MAX });
  const request = parsePageRequest('Scan', fields);
  if (segment !== undefined && total === undefined)
    throw invalid('The TotalSegments parameter is required but was not present in the request when Segment parameter is present');
  if (segment === undefined && total !== undefined)
    throw invalid('The Segment parameter is required but was not present in the request when parameter TotalSegments is present');
  if ((segment ?? 0) >= (total ?? 1)) throw invalid('The Segment parameter is zero-based and must be less than parameter TotalSegments');
  const table = await tableForItemCall(call, 'read', request.tableName);
  return answerPage(call, request, {
    table,
    index: checkPageRequest(table, request),
    range: segmentRange(segment ?? 0, total ?? 1),
    isForward: true,
  });
};

async function answerPage(call: Call, request: PageRequest, source: Source): Promise<object> {
  const { table, index } = source;
  const { filter, projection, select, limit } = request;
  const { seen, bytes, isCut } = await readPage(call, { ...source, range: startingAt(source, request.start) }, limit);
  // A local index fetches unprojected attributes from the table.
  const available = ({ item, projected }: ScannedItem): Item => (index?.kind === 'local' ? item : projected);
  const passed = filter ? seen.filter((each) => conditionHolds(filter, available(each))) : seen;
  const selected = (each: ScannedItem): Item =>
    projection ? project(available(each), projection) : select === 'ALL_ATTRIBUTES' ? each.item : each.projected;
  const charge = (read: number, index?: Index) => ({ table: table.name, index, units: readUnits(read, request.isConsistent) });
  const fetchesFromTable = select === 'ALL_ATTRIBUTES' && index !== undefined && index.projection.ProjectionType !== 'ALL';
  const charges = () => [
    charge(bytes, index),
    ...(fetchesFromTable ? [charge(seen.reduce((sum, { item }) => sum + itemBytes(item), 0))] : []),
  ];
  return {
    Items: select === 'COUNT' ? undefined : passed.map(selected),
    Count: passed.length,
    ScannedCount: seen.length,
    LastEvaluatedKey: isCut ? pick(seen.at(-1)!.item, allKeyNames(table, index)) : undefined,
    ConsumedCapacity: consumedCapacity(request.capacity, charges)?.[0],
  };
}

function startingAt({ table, index, range, isForward }: Source, start: Item | undefined): Range {
  if (!start) return range;
  const key = index ? entryKey(index, start, itemKey(table, start)) : itemKey(table, start);
  if (key >= range.from && key < range.to) return rangeAfter(range, key, isForward);
  throw invalid('The provided starting key is invalid: Invalid ExclusiveStartKey. Please use ExclusiveStartKey with correct Segment');
}

interface ScannedItem {
  readonly item: Item;
  /** The index's projection of the item. */
  readonly projected: Item;
}

/** Reads the items of one page, before filtering. `isCut`: a limit ended the page, even if no item follows. */
async function readPage(
  { store }: Call,
  source: Source,
  limit = Number.POSITIVE_INFINITY,
): Promise<{ seen: ScannedItem[]; bytes: number; isCut: boolean }> {
  const { table, index, isForward } = source;
  const seen: ScannedItem[] = [];
  let [bytes, wholeBytes] = [0, 0];
  for (let range: Range | undefined = source.range; range; ) {
    const remaining = limit - seen.length;
    const { found, rest } = await readRange(store.db, { tableId: table.id, indexId: index?.id, range, isForward, limit: remaining });
    for (const { item, bytes: wholeSize } of found) {
      const projected = index ? projectToIndex(index, table, item)! : item;
      const projectedSize = projected === item ? wholeSize : itemBytes(projected);
      // Items are read whole even if the index projects little of them. The second limit bounds the memory and time of such a page.
      if (bytes + projectedSize > PAGE_BYTES_MAX || wholeBytes + wholeSize > 16 * PAGE_BYTES_MAX) return { seen, bytes, isCut: true };
      seen.push({ item, projected });
      bytes += projectedSize;
      wholeBytes += wholeSize;
    }
    if (seen.length === limit) return { seen, bytes, isCut: true };
    range = rest;
  }
  return { seen, bytes, isCut: false };
}
