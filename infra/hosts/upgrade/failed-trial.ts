import type { Trial } from '../../../services/hosts/upgrade-contract.ts';
import type { HostFile } from '../../directory/host-file.ts';

/** The change of `host.json` that ends a trial, and takes the host back if it can go back. */
export const failedTrial = (trial: Trial, failure: string): Partial<HostFile> => ({
  ...trial.before,
  trial: { ...trial, state: 'failed', failure },
});

export const openTrialOf = ({ trial }: HostFile): Trial | undefined => (trial?.state === 'open' ? trial : undefined);
