import type { Anomaly } from '../contract.ts';
import { type Trouble, troubleSchema } from '../remedy-contract.ts';

/** Extracts from a stored alert what its remedy (automatic repair) needs: its name, and the node, disk or process. Undefined if it has none. */
export const troubleOf = ({ alert, labels }: Pick<Anomaly, 'alert' | 'labels'>): Trouble | undefined =>
  troubleSchema.safeParse({ ...labels, alert }).data;

/** Workflow id of the remedy. Deterministic, so that all workers that see this firing start the same workflow. */
export const remedyId = ({ alert, fingerprint, startsAtMs }: Anomaly): string =>
  `remedy-${alert}-${fingerprint.slice(0, 8)}-${Math.floor(startsAtMs / 1_000)}`;
