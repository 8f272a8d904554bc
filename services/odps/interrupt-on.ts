import type { DuckDBConnection } from '@duckdb/node-api';

const INTERRUPT_MS = 10;

/** Interrupts DuckDB when the signal aborts. An interrupt before a query starts is lost, so it repeats until the returned function is called. */
export function interruptOn(signal: AbortSignal, connection: DuckDBConnection): () => void {
  let repeating: NodeJS.Timeout | undefined;
  const interrupt = (): void => {
    connection.interrupt();
    repeating = setInterval(() => connection.interrupt(), INTERRUPT_MS);
  };
  signal.addEventListener('abort', interrupt, { once: true });
  return () => {
    signal.removeEventListener('abort', interrupt);
    clearInterval(repeating);
  };
}
