/** The conventional exit code after SIGINT (Ctrl-C). */
export const EXIT_INTERRUPTED = 130;

/** Runs `use`, and aborts its signal on Ctrl-C, SIGTERM or SIGHUP. The exit code then says that the command was interrupted. */
export async function untilInterrupted<T>(use: (signal: AbortSignal) => Promise<T>): Promise<T> {
  const interrupted = new AbortController();
  const stop = (): void => {
    process.exitCode = EXIT_INTERRUPTED;
    interrupted.abort();
  };
  const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;
  for (const signal of signals) process.on(signal, stop);
  try {
    return await use(interrupted.signal);
  } finally {
    for (const signal of signals) process.off(signal, stop);
  }
}
