const NOTICE_AFTER_MS = 2_000;

/** Awaits `pending`. If that takes long, prints "waiting <what> …" to standard error. */
export function withWaitNotice<T>(what: string, pending: Promise<T>): Promise<T> {
  const timer = setTimeout(() => process.stderr.write(`feitian: waiting ${what} …\n`), NOTICE_AFTER_MS);
  return pending.finally(() => clearTimeout(timer));
}
