import { isDeepStrictEqual } from 'node:util';
import { asExchanged, canDecidePartition, castTo, exchangedType } from './exchanged-types.ts';
import type { Fragment, Spread, StageDraft } from './fragment.ts';
import { column, type SelectItem, selectFrom, selectRows } from './rows.ts';
import { FEW_ROWS } from './sizes.ts';

/**
 * Collects a query's stages. A fragment is the SQL built so far. Its rows are either replicated to all instances (`whole`; with `once`, only one
 * instance may compute them) or partitioned among them (`parts`).
 *
 * Each method that moves rows between instances turns the fragment into a stage, and returns a new fragment that reads the output of that stage
 * (`sentBy`). A stage hash-partitions its output by the columns in `sends`. If `sends` is `own`, instance n sends all its rows to instance n of the
 * reading stage.
 */
export class Stages {
  readonly drafts: StageDraft[] = [];
  #cteCount = 0;

  newStageName(): string {
    return `s${this.drafts.length + 1}`;
  }

  newCteName(): string {
    return `q${++this.#cteCount}`;
  }

  /** Sends all rows to every instance that reads them. */
  broadcast(fragment: Fragment): Fragment {
    if (fragment.spread.kind === 'whole' && !fragment.spread.once) return fragment;
    return readFrom(fragment.sentBy ?? this.#addStage(fragment), { kind: 'whole' });
  }

  /** Hash-partitions the rows by these columns. @returns undefined if their types can't be partition keys */
  shuffle(fragment: Fragment, keys: readonly number[]): Fragment | undefined {
    if (!keys.every((key) => canDecidePartition(fragment.types.get(key)!))) return undefined;
    const indexes = [...fragment.types.keys()];
    const sends = keys.map((key) => indexes.indexOf(key));
    const stage = fragment.sentBy && maySend(fragment.sentBy, sends) ? fragment.sentBy : this.#addStage(fragment);
    stage.sends = sends;
    return readFrom(stage, { kind: 'parts', keys: keys.map((key) => new Set([key])) });
  }

  /** Sends each row to the partition whose number is in the column `key`. */
  route(fragment: Fragment, key: number): Fragment {
    const stage = this.#addStage(fragment);
    stage.sends = { column: [...fragment.types.keys()].indexOf(key) };
    return readFrom(stage, { kind: 'parts' });
  }

  /** Brings rows with equal keys into one instance: by a shuffle, or by a broadcast if there are few rows. */
  colocate(fragment: Fragment, keys: readonly number[]): Fragment {
    return (fragment.size > FEW_ROWS && keys.length > 0 ? this.shuffle(fragment, keys) : undefined) ?? this.broadcast(fragment);
  }

  /** Turns replicated rows into partitioned ones, by giving them all to the first instance. */
  partitionWhole(fragment: Fragment): Fragment {
    const stage = this.#addStage(fragment);
    stage.sends = 'own';
    return readFrom(stage, { kind: 'parts' });
  }

  /** Stores rows as a stage, so that several readers see the same rows. */
  materialize(fragment: Fragment): Fragment {
    if (fragment.spread.kind === 'whole') return this.broadcast(fragment);
    const stage = this.#addStage(fragment);
    stage.sends = 'own';
    return readFrom(stage, fragment.spread);
  }

  #addStage({ sql, types, reads, ctes, spread, size, divisible, unaggregated }: Fragment): StageDraft {
    const columns = [...types].map(([index, type]): [number, SelectItem] => [index, asExchanged({ sql: column(index), type })]);
    const selectOf = (rows: string): string => selectRows(new Map(columns), `from ${rows} r`).sql.slice(1, -1);
    const stage: StageDraft = { name: this.newStageName(), select: selectOf(sql), types, reads, ctes, spread, size, divisible };
    if (unaggregated) stage.unaggregated = { ...unaggregated, sql: selectOf(unaggregated.sql) };
    this.drafts.push(stage);
    return stage;
  }
}

/** Whether an existing stage's output may be partitioned as wanted. Readers of `own` rows accept any partitioning, unless they rely on keys. */
function maySend({ sends, spread }: StageDraft, wanted: readonly number[]): boolean {
  if (sends === 'own') return spread.kind === 'whole' || !spread.keys;
  return sends === undefined || isDeepStrictEqual(sends, wanted);
}

function readFrom(stage: StageDraft, spread: Spread): Fragment {
  const { name, types, size } = stage;
  const rows = spread.kind === 'whole' ? 'all' : 'partition';
  const source = rows === 'all' ? `${name}_all` : name;
  const sent = [...types].map(([index, type]) => ({ index, type, name: `c${index}`, sent: exchangedType(type) }));
  const columns = sent.map(({ name, sent: type }) => ({ name, type }));
  const received = sent.map(({ index, type, sent }): [number, SelectItem] => [index, castTo({ sql: column(index), type: sent }, type)]);
  return {
    ...selectFrom({ sql: source, types }, new Map(received)),
    spread,
    size,
    reads: { [source]: { stage: name, rows, columns: columns.length > 0 ? columns : [{ name: 'nothing', type: 'BOOLEAN' }] } },
    ctes: new Map(),
    sentBy: stage,
    divisible: rows === 'partition' ? [source] : [],
  };
}
