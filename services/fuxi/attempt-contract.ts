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

/** An environment variable that all processes of a container have, since each container has its own TMPDIR. It is used to find and kill them. */
export const containerEnvEntry = (directory: string): string => `TMPDIR=${directory}/`;
