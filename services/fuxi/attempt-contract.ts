/** Identifies one attempt of a job's instance in the whole cluster. `runId` is that of the job's workflow. */
export interface AttemptId {
  runId: string;
  task: string;
  instance: number;
  attempt: number;
}

/** The parts of the id of an attempt's access token. The id is predictable, so that the token can be revoked without having been seen. */
export const attemptTokenParts = ({ runId, task, instance, attempt }: AttemptId): string[] => [
  'attempt',
  runId,
  task,
  String(instance),
  String(attempt),
];

/** Text in the environment of all processes of a container, by which they are found and killed. It matches FEITIAN_TMPDIR and a service's TMPDIR. */
export const containerEnvEntry = (directory: string): string => `TMPDIR=${directory}/`;

/** Identifies a batch on its node. Without `container` and `batch`, it stands for all batches of the workflow. */
export interface BatchSelector {
  taskRunId: string;
  container?: string;
  batch?: number;
}

export type BatchSinks = { tubo: { cancelBatch(node: string, batch: Required<BatchSelector>): void } };

/** How long a node that is alive may take to resume a batch whose activity has timed out. */
export const RESUME_TIMEOUT_MS = 600_000;
