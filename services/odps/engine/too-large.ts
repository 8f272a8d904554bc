import { SqlError } from '../contract.ts';

export const inMiB = (bytes: number): string => `${Math.ceil(bytes / 2 ** 20)} MiB`;

/** The error for a query that exceeds this process's input limit. `what` starts the message, and says what is too large. */
export const tooLarge = (what: string, bytesMax: number): SqlError =>
  new SqlError('TooLarge', `${what}, and a query here reads at most ${inMiB(bytesMax)}`);
