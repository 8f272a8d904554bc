/** Whether an error of the operating system has one of these codes, such as `ENOENT`. */
export const hasErrno = (error: unknown, ...codes: string[]): boolean => codes.includes((error as NodeJS.ErrnoException)?.code ?? '');
