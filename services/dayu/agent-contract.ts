import type { Deployment, Instance } from './contract.ts';

/** The interface of Dayu's agent, which runs a node's service instances. Its methods are idempotent, and activities on `tubo:<node>` call them. */
export interface DayuAgent {
  readonly node: string;
  /**
   * Makes the node run this deployment of the application and no other. First the new release is unpacked and checked next to the old one. Then the
   * old instances are removed from Nuwa, drained and stopped, and the new ones are started and, once healthy, registered in Nuwa. Does nothing if the
   * deployment is already running and healthy. Instances that started before `startedBeforeMs` are restarted.
   *
   * @throws DayuError BadPackage and StorageFailed before anything was stopped; StartFailed or Unhealthy with the end of the log
   */
  deploy(deployment: Deployment, control: DayuControl & DeployOptions): Promise<Instance[]>;
  /** Stops all instances of the application, if there are any. */
  remove(application: string, control: DayuControl): Promise<void>;
  /** Resolves when all instances of the application have been healthy for `ms`. @throws DayuError Unhealthy as soon as one is not */
  observe(application: string, control: DayuControl & ObserveOptions): Promise<Instance[]>;
}

export interface DeployOptions {
  healthyWithinMs: number;
  startedBeforeMs?: number;
  /** If set, smoke-test the new instances with an HTTP GET of `path` (by default `/`). */
  page?: { path?: string | undefined };
}

export interface ObserveOptions {
  ms: number;
  /** Time since the rollout began. If given, the responses that routers got from the instances are evaluated too. */
  rolloutMs?: number;
}

export interface DayuControl {
  signal: AbortSignal;
  /** The agent must call this at least every few seconds, with a short description of the current step. */
  heartbeat(doing: string): void;
}
