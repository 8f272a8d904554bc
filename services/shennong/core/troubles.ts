import type { Anomaly } from '../contract.ts';
import { type Trouble, troubleSchema } from '../remedy-contract.ts';

/** Undefined for an alert that has no remedy. */
export const troubleOf = ({ alert, labels }: Pick<Anomaly, 'alert' | 'labels'>): Trouble | undefined =>
  troubleSchema.safeParse({ ...labels, alert }).data;

/** The same for each worker that sees this firing. */
export const remedyId = ({ alert, fingerprint, startsAtMs }: Anomaly): string =>
  `remedy-${alert}-${fingerprint.slice(0, 8)}-${Math.floor(startsAtMs / 1_000)}`;
