/** The times of Postgres have microseconds. A client is told if a result has had finer ones. */
import { type DuckDBType, type DuckDBValue, DuckDBTypeId as Id } from '@duckdb/node-api';
import type { ResultColumn } from '../session-contract.ts';
import { isInfinite } from '../value-text.ts';

type Batches = AsyncIterable<DuckDBValue[][]>;

/** A list is sent as an array of times. Other nested types are sent as JSON, which keeps all digits. */
function hasNanoseconds(type: DuckDBType): boolean {
  const item = type.typeId === Id.LIST || type.typeId === Id.ARRAY ? type.valueType : type;
  return item.typeId === Id.TIMESTAMP_NS || item.typeId === Id.TIME_NS;
}

function isCut(value: DuckDBValue | undefined): boolean {
  if (typeof value !== 'object' || value === null) return false;
  if ('items' in value) return value.items.some(isCut);
  return 'nanos' in value && !isInfinite(value.nanos) && value.nanos % 1_000n !== 0n;
}

/** Passes the rows on, and warns once for each column that loses digits. */
export function warnOfLostNanoseconds(columns: readonly ResultColumn[], batches: Batches, warn: (text: string) => void): Batches {
  const watched = new Map(columns.flatMap(({ name, type }, index) => (hasNanoseconds(type) ? [[index, name]] : [])));
  async function* watch(): Batches {
    for await (const rows of batches) {
      for (const [index, name] of watched) {
        if (!rows.some((row) => isCut(row[index]))) continue;
        warn(`the column ${name} has nanoseconds, which the times of Postgres lack; cast it to text to get them in every client`);
        watched.delete(index);
      }
      yield rows;
    }
  }
  return watched.size > 0 ? watch() : batches;
}
