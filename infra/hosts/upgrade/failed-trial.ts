import type { Trial } from '../../../services/hosts/upgrade-contract.ts';
import type { HostFile } from '../../directory/host-file.ts';
import { quoteLog } from '../quote-log.ts';

const LOG_LINES = 8;
const LOG_CHARACTERS_MAX = 4_000;

/** The change of `host.json` that ends a trial, and takes the host back if it can go back. */
export const failedTrial = (trial: Trial, failure: string): Partial<HostFile> => ({
  ...trial.before,
  trial: { ...trial, state: 'failed', failure },
});

export const openTrialOf = ({ trial }: HostFile): Trial | undefined => (trial?.state === 'open' ? trial : undefined);

/** Quotes the log, because it ends with a healthy start once the host has gone back. */
export async function describeCrashLoop(name: string, log: string): Promise<string> {
  return `${name} keeps exiting. ${await quoteLog(log, LOG_LINES, LOG_CHARACTERS_MAX)}`;
}
