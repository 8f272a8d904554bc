/** Runs `work` on each item, at most `concurrency` at a time, until all are done or `shouldContinue` returns false. */
export async function inParallel<T>(
  items: Iterable<T>,
  concurrency: number,
  work: (item: T) => Promise<void>,
  shouldContinue: () => boolean = () => true,
): Promise<void> {
  const remaining = items[Symbol.iterator]();
  const worker = async (): Promise<void> => {
    while (shouldContinue()) {
      const next = remaining.next();
      if (next.done) return;
      await work(next.value);
    }
  };
  await Promise.all(Array.from({ length: concurrency }, worker));
}

/** Starts nothing more after a failure, and rejects with it only when all running work has ended. */
export async function inParallelUntilFailure<T>(items: Iterable<T>, concurrency: number, work: (item: T) => Promise<void>): Promise<void> {
  const errors: unknown[] = [];
  await inParallel(
    items,
    concurrency,
    (item) => work(item).catch((error) => void errors.push(error)),
    () => errors.length === 0,
  );
  if (errors.length > 0) throw errors[0];
}

/** Like `inParallelUntilFailure`, with the results in the order of the items. Of several failures it gives that of the first item, as a loop would. */
export async function mapInParallel<T, Result>(
  items: readonly T[],
  concurrency: number,
  work: (item: T) => Promise<Result>,
): Promise<Result[]> {
  const started: Promise<Result>[] = [];
  await inParallelUntilFailure(items.entries(), concurrency, async ([i, item]) => {
    started[i] = Promise.resolve(item).then(work);
    await started[i];
  }).catch(() => {});
  return Promise.all(started);
}
