/**
 * Runs `work` on each item, at most `width` calls at a time, and yields the results in the order of completion. After the first error, or when the
 * caller stops iterating, it aborts the controller `ending`, which `work` should observe, and waits for the running calls.
 */
export async function* asCompleted<T, R>(
  items: AsyncIterable<T> | Iterable<T>,
  { width, ending }: { width: number; ending: AbortController },
  work: (item: T) => Promise<R>,
): AsyncGenerator<R> {
  const running = new Map<number, Promise<[number, R]>>();
  const next = async (): Promise<R> => {
    const [number, result] = await Promise.race(running.values());
    running.delete(number);
    return result;
  };
  try {
    let number = 0;
    for await (const item of items) {
      const index = number++;
      const pending = work(item).then((result): [number, R] => [index, result]);
      pending.catch(() => {}); // `next` handles the error, unless another call fails first
      running.set(index, pending);
      if (running.size >= width) yield await next();
    }
    while (running.size > 0) yield await next();
  } finally {
    ending.abort();
    await Promise.allSettled(running.values());
  }
}
