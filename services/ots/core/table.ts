/** The definition of a table: its keys, indexes and settings. */
import type { Item } from '../contract.ts';
import { attribute, pick, typeOf, valueBytes } from './value.ts';

export interface KeyAttribute {
  readonly name: string;
  readonly type: 'S' | 'N' | 'B';
}

/** Items with the same partition key are stored together, ordered by sort key. Only global indexes can have several attributes per key. */
export interface KeySchema {
  readonly partition: readonly KeyAttribute[];
  readonly sort: readonly KeyAttribute[];
}

export interface Throughput {
  readonly ReadCapacityUnits: number;
  readonly WriteCapacityUnits: number;
}

export interface Index extends KeySchema {
  /** Starts at 1, and is never reused within the table. */
  readonly id: number;
  readonly name: string;
  /** `expiry` is the hidden TTL index. It has no partition key, and its sort key is the expiry time. */
  readonly kind: 'global' | 'local' | 'expiry';
  readonly projection: { readonly ProjectionType: 'ALL' | 'KEYS_ONLY' | 'INCLUDE'; readonly NonKeyAttributes?: readonly string[] };
  /** Whether the backfill of existing items is complete. Writers maintain the index in either case. */
  readonly isFilled: boolean;
  readonly throughput?: Throughput;
}

export const STREAM_VIEWS = ['NEW_IMAGE', 'OLD_IMAGE', 'NEW_AND_OLD_IMAGES', 'KEYS_ONLY'] as const;

export interface StreamSettings {
  /** The stream's start time, such as `2026-12-21T10:30:00.000`. Unique among the table's streams. */
  readonly label: string;
  readonly view: (typeof STREAM_VIEWS)[number];
}

/** A table's definition, stored in Postgres as JSON. Later versions must be able to read it. */
export interface Definition extends KeySchema {
  readonly createdAtMs: number;
  readonly uuid: string;
  /** Set while an import or a restore fills the table. Clients cannot use its items meanwhile. */
  readonly isCreating?: boolean;
  /** The key attributes of the table and its indexes, in the order of their definition. */
  readonly attributes: readonly KeyAttribute[];
  readonly indexes: readonly Index[];
  readonly lastIndexId: number;
  readonly stream?: StreamSettings;
  readonly tags: readonly { readonly Key: string; readonly Value: string }[];
  readonly isProtected: boolean;
  /** When a client enabled point-in-time recovery. */
  readonly recoverySinceMs?: number;
  /** The source table and point in time of a restored table. */
  readonly restoredFrom?: { readonly name: string; readonly momentMs: number };
  /** These three are stored and reported, but not enforced. Without `throughput`, the billing mode is `PAY_PER_REQUEST`. */
  readonly throughput?: Throughput;
  readonly onDemand?: { readonly MaxReadRequestUnits?: number; readonly MaxWriteRequestUnits?: number };
  readonly tableClass?: string;
}

export interface Table extends Definition {
  /** Never reused, not even by a table with the same name. */
  readonly id: number;
  readonly name: string;
}

export const [PARTITION_KEY_BYTES_MAX, SORT_KEY_BYTES_MAX] = [2_048, 1_024];

export const keyAttributes = ({ partition, sort }: KeySchema): KeyAttribute[] => [...partition, ...sort];

export const keyNames = (schema: KeySchema): string[] => keyAttributes(schema).map(({ name }) => name);

/** The key attributes of the table, and of the index if one is given. */
export const allKeyNames = (table: KeySchema, index?: Index): string[] => [
  ...new Set([...keyNames(table), ...(index ? keyNames(index) : [])]),
];

export const visibleIndexes = ({ indexes }: Definition): Index[] => indexes.filter(({ kind }) => kind !== 'expiry');

export const expiryIndex = ({ indexes }: Definition): Index | undefined => indexes.find(({ kind }) => kind === 'expiry');

export function expiryIndexOn(name: string, id: number): Index {
  const projection = { ProjectionType: 'KEYS_ONLY' } as const;
  return { id, name: 'time to live', kind: 'expiry', partition: [], sort: [{ name, type: 'N' }], projection, isFilled: false };
}

/** Total size of these attributes, which the item must have. */
export const keyBytes = (item: Item, attributes: readonly KeyAttribute[]): number =>
  attributes.reduce((bytes, { name }) => bytes + valueBytes(item[name]!), 0);

/** The attributes of an item that an index stores. Undefined if the item lacks a key attribute, or has an invalid one from before the index. */
export function projectToIndex(index: Index, table: KeySchema, item: Item | undefined): Item | undefined {
  const isKey = ({ name, type }: KeyAttribute): boolean => {
    const value = attribute(item, name);
    return value !== undefined && typeOf(value) === type && value[type] !== '';
  };
  if (!item || !keyAttributes(index).every(isKey)) return undefined;
  if (keyBytes(item, index.partition) > PARTITION_KEY_BYTES_MAX || keyBytes(item, index.sort) > SORT_KEY_BYTES_MAX) return undefined;
  const { ProjectionType, NonKeyAttributes = [] } = index.projection;
  return ProjectionType === 'ALL' ? item : pick(item, [...allKeyNames(table, index), ...NonKeyAttributes]);
}
