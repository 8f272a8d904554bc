import { FeitianError } from '../services/base/errors.ts';

/** Errors of starting, controlling and configuring a cluster. */
export const CLUSTER_CODES = [
  'BadConfig', // an invalid option or environment variable
  'NoTemporal', // no Temporal CLI or test server was found, and none could be downloaded
  'NoPostgres', // there is no Postgres build for this platform
  'StartFailed', // a step of the start failed; details.step, details.log
  'PartsDiffer', // the database, Nuwa, Temporal and the disks do not belong together; details.parts
  'NotRunning', // no cluster in this directory
  'LauncherHangs', // the launcher is alive, but does not answer
  'UnknownProcess', // no such role (on such a node) in this cluster
  'UnknownNode',
  'KeysBusy', // another process has been changing the keys for too long
  'Leftovers', // some processes or ports of the cluster are still in use
] as const;
export type ClusterCode = (typeof CLUSTER_CODES)[number];

export class ClusterError extends FeitianError<ClusterCode> {
  static readonly codes = CLUSTER_CODES;
}

/** The gRPC status codes that the gate gives or looks at. */
export const STATUS = {
  InvalidArgument: 3,
  NotFound: 5,
  PermissionDenied: 7,
  ResourceExhausted: 8,
  Unimplemented: 12,
  Internal: 13,
  Unavailable: 14,
  Unauthenticated: 16,
} as const;
