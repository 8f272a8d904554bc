/** Whether an error of the operating system has one of these codes, such as `ENOENT`. */
export const hasErrno = (error: unknown, ...codes: string[]): boolean => codes.includes((error as NodeJS.ErrnoException)?.code ?? '');

/** Returns a `catch` handler that turns a system error with one of these codes into undefined, and rethrows any other error. */
export function ignoreErrno(...codes: string[]): (error: unknown) => undefined {
  return (error) => {
    if (!hasErrno(error, ...codes)) throw error;
  };
}
