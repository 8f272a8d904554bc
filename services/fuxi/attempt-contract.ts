/** Identifies one attempt in the whole cluster. */
export interface AttemptId {
  runId: string;
  task: string;
  instance: number;
  attempt: number;
}

/** The parts that form the id of an attempt's token. The id can be computed, so the token can be revoked without having seen it. */
export const attemptTokenParts = ({ runId, task, instance, attempt }: AttemptId): string[] => [
  'attempt',
  runId,
  task,
  String(instance),
  String(attempt),
];

/** An environment variable that all processes of a container have, since each container has its own TMPDIR. It is used to find and kill them. */
export const containerMark = (directory: string): string => `TMPDIR=${directory}/`;
