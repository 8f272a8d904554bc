/** A job program that does nothing, to measure the overhead of an instance. */
import type { SourceProgram } from 'feitian/sdk';

export const noop: SourceProgram = { run() {} };
