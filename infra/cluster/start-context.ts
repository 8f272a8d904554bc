import type { HostFiles } from '../../services/zhongkui/client.ts';
import type { ClusterLayout } from '../directory/layout.ts';
import type { ProcessSpec } from '../supervisor/process-run.ts';
import type { Identities } from './identities.ts';
import type { ClusterShape } from './options.ts';

/** What the launcher gives to each step of a local cluster's start. `layout` has the cluster's paths, and `shape` its resolved options. */
export interface StartContext {
  layout: ClusterLayout;
  shape: ClusterShape;
  launchId: string;
  identities: Identities;
  /** Host certificate, in a cluster with TLS. */
  tls?: HostFiles;
  /** All TCP ports that the cluster uses, to check after the stop that they are free again. */
  ports: Set<number>;
  step<T>(name: string, work: () => Promise<T>, detail?: (result: T) => string | undefined): Promise<T>;
  /** Reports a step that was skipped because something optional is missing; `detail` says how to get it. */
  note(name: string, detail: string): void;
  /** The cluster is running already, so its database, Nuwa, Temporal and disks are known to belong together. */
  isRunning: boolean;
  /** Whether `start` replaces running processes. They then start one at a time, dependencies first. */
  isUpgrade: boolean;
  /** Starts a process. Resolves when it is ready. */
  start(spec: ProcessSpec): Promise<void>;
  /** Stops restarting the processes of a role whose start has failed. */
  giveUp(role: string): Promise<void>;
}
