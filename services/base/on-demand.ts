/** Opens a resource lazily, at its first use. After a failure, the next use tries again. */
export function onDemand<T>(open: () => Promise<T>): { get(): Promise<T>; ifOpened(): Promise<T | undefined> } {
  let opened: Promise<T> | undefined;
  const forget = (error: unknown): never => {
    opened = undefined;
    throw error;
  };
  return { get: () => (opened ??= open().catch(forget)), ifOpened: async () => opened?.catch(() => undefined) };
}
