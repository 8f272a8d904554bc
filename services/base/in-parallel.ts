/** Runs `work` on each item, at most `concurrency` at a time, until all are done or `shouldContinue` returns false. */
export async function inParallel<T>(
  items: Iterable<T>,
  concurrency: number,
  shouldContinue: () => boolean,
  work: (item: T) => Promise<void>,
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
