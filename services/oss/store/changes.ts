import { Batcher } from '../../base/batcher.ts';
import { type Database, inTransaction } from '../../base/database.ts';
import { type Replacement, replaceLatest, type WriteOutcome } from './replace.ts';

const AT_ONCE = 2;
const BATCH_MAX = 200;

/** Group commit: concurrent puts and deletes (`Replacement`) share a transaction. `shard` picks the row of a bucket's size counters to update. */
export class WriteBatcher {
  readonly #db: Database;
  readonly #shard: number;
  readonly #batcher: Batcher<Replacement, WriteOutcome>;

  constructor(db: Database, shard: number) {
    this.#db = db;
    this.#shard = shard;
    this.#batcher = new Batcher({
      concurrency: AT_ONCE,
      batchSizeMax: BATCH_MAX,
      work: (replacements) => this.#replaceInRounds(replacements),
      onItemFailed: async (replacement) => (await this.#replace([replacement]))[0]!,
    });
  }

  /** Errors: NoSuchBucket, QuotaExceeded, those of the condition. */
  async submit(replacement: Replacement): Promise<Exclude<WriteOutcome, { refused: unknown }>> {
    const outcome = await this.#batcher.add(replacement);
    if ('refused' in outcome) throw outcome.refused;
    return outcome;
  }

  /** Writes to the same key run one after the other, in separate transactions. */
  async #replaceInRounds(replacements: readonly Replacement[]): Promise<WriteOutcome[]> {
    const outcomes = new Map<Replacement, WriteOutcome>();
    for (let left = replacements; left.length > 0; ) {
      const byObject = new Map<string, Replacement>();
      for (const each of left) if (!byObject.has(objectIdOf(each))) byObject.set(objectIdOf(each), each);
      const batch = [...byObject.values()];
      for (const [i, outcome] of (await this.#replace(batch)).entries()) outcomes.set(batch[i]!, outcome);
      left = left.filter((each) => !outcomes.has(each));
    }
    return replacements.map((each) => outcomes.get(each)!);
  }

  #replace(replacements: readonly Replacement[]): Promise<WriteOutcome[]> {
    return inTransaction(this.#db, (tx) => replaceLatest(tx, replacements, { shard: this.#shard }));
  }
}

/** Unambiguous, because bucket names have no slash. */
const objectIdOf = ({ bucket, key }: Replacement): string => `${bucket}/${key}`;
