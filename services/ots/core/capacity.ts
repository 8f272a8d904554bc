/** Capacity units, as DynamoDB would charge them. They are reported to clients that ask, but not enforced. */
import type { Item } from '../contract.ts';
import { type Index, keyNames, projectToIndex, type Table, visibleIndexes } from './table.ts';
import { isSameItem, itemBytes, pick } from './value.ts';

export const CAPACITY_MODES = ['INDEXES', 'TOTAL', 'NONE'] as const;
export type CapacityMode = (typeof CAPACITY_MODES)[number];

export interface Charge {
  readonly table: string;
  readonly index?: Index | undefined;
  readonly units: number;
}

/** Reads and writes in a transaction cost this many times as much. */
export const TRANSACTION_FACTOR = 2;

export const readUnits = (bytes: number, isConsistent: boolean): number => Math.max(1, Math.ceil(bytes / 4_096)) / (isConsistent ? 1 : 2);

const writeUnits = (item: Item | undefined): number => Math.ceil(itemBytes(item) / 1_024);

export function writeCharges(table: Table, before: Item | undefined, after: Item | undefined, factor = 1): Charge[] {
  const charges: Charge[] = [{ table: table.name, units: factor * Math.max(1, writeUnits(before), writeUnits(after)) }];
  for (const index of visibleIndexes(table)) {
    const [old, now] = [projectToIndex(index, table, before), projectToIndex(index, table, after)];
    if (isSameItem(old, now)) continue;
    const keepsKey = old && now && isSameItem(pick(old, keyNames(index)), pick(now, keyNames(index)));
    const units = keepsKey ? Math.max(writeUnits(old), writeUnits(now)) : writeUnits(old) + writeUnits(now);
    charges.push({ table: table.name, index, units });
  }
  return charges;
}

/** The `ConsumedCapacity` of each table; undefined if not requested. Transactions also report the `kind` of their units. */
export function consumedCapacity(mode: CapacityMode | undefined, charges: () => Charge[], kind?: 'Read' | 'Write'): object[] | undefined {
  if (mode === undefined || mode === 'NONE') return undefined;
  const total = (charged: Charge[]): object => {
    const units = charged.reduce((sum, each) => sum + each.units, 0);
    return { CapacityUnits: units, ...(kind ? { [`${kind}CapacityUnits`]: units } : {}) };
  };
  const byIndex = (charged: Charge[], indexKind: Index['kind']): object | undefined => {
    const names = new Set(charged.flatMap(({ index }) => (index?.kind === indexKind ? [index.name] : [])));
    if (names.size === 0) return undefined;
    return Object.fromEntries([...names].map((name) => [name, total(charged.filter(({ index }) => index?.name === name))]));
  };
  const all = charges();
  return [...new Set(all.map(({ table }) => table))].sort().map((TableName) => {
    const charged = all.filter(({ table }) => table === TableName);
    if (mode === 'TOTAL') return { TableName, ...total(charged) };
    const indexes = { GlobalSecondaryIndexes: byIndex(charged, 'global'), LocalSecondaryIndexes: byIndex(charged, 'local') };
    return { TableName, ...total(charged), Table: total(charged.filter(({ index }) => !index)), ...indexes };
  });
}
