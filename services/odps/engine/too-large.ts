import { SqlError } from '../contract.ts';

export const inMiB = (bytes: number): string => `${Math.ceil(bytes / 2 ** 20)} MiB`;

/** @param what has too many bytes, as the beginning of a sentence */
export const tooLarge = (what: string, bytesMax: number): SqlError =>
  new SqlError('TooLarge', `${what}, and a query here reads at most ${inMiB(bytesMax)}`);
