import type { Anomaly } from '../contract.ts';
import { type RemedyTarget, remedyTargetSchema } from '../remedy-contract.ts';

/** The input of an alert's remedy (automatic repair): the alert's name, and the affected node, disk or process. Undefined if there is no remedy. */
export const remedyTargetOf = ({ alert, labels }: Pick<Anomaly, 'alert' | 'labels'>): RemedyTarget | undefined =>
  remedyTargetSchema.safeParse({ ...labels, alert }).data;

/** Workflow id of the remedy. Deterministic, so that all workers that see this firing start the same workflow. */
export const remedyId = ({ alert, fingerprint, startsAtMs }: Anomaly): string =>
  `remedy-${alert}-${fingerprint.slice(0, 8)}-${Math.floor(startsAtMs / 1_000)}`;
