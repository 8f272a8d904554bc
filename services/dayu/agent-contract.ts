/** Dayu's agent on one node: the status of its instances, its RPC service, and its interface for activities. */
import { z } from 'zod';
import { defineService, idempotentMethod, streamMethod } from '../kuafu/contract.ts';
import { applicationName, DAYU_AGENT_SERVICE, DayuError, type Deployment, ofApplication, ofProgram, versionName } from './contract.ts';

export const INSTANCE_STATES = ['starting', 'healthy', 'unhealthy', 'stopping', 'failed'] as const;
export type InstanceState = (typeof INSTANCE_STATES)[number];

export const instanceSchema = z.object({
  application: applicationName,
  role: z.string(),
  /** If the node runs several instances of the role: 2 for the second one, and so on. */
  number: z.int().optional(),
  node: z.string(),
  version: versionName,
  state: z.enum(INSTANCE_STATES),
  pid: z.int().optional(),
  ports: z.record(z.string(), z.int()),
  startedAtMs: z.number(),
  /** Number of automatic restarts. */
  restarts: z.int(),
  /** CPU time that the instance's processes have used. */
  processorSeconds: z.number().optional(),
  /** The instance's problem, if any, with the last lines of its log. */
  message: z.string().optional(),
  /** Set after a gate: a summary of the instance's responses to the routers. */
  answers: z.string().optional(),
});
export type Instance = z.output<typeof instanceSchema>;

/** A mark in a log: the bytes from the previous mark up to `end` were written by `versions`, the last at `atMs`. Without `atMs`, both are unknown. */
export const logMarkSchema = z.object({ end: z.int(), atMs: z.number().optional(), versions: z.array(z.string()) });
export type LogMark = z.output<typeof logMarkSchema>;

/** Requests from users to an agent, over Kuafu. Workflows use activities on the task queue of the node instead (`DayuAgent`). */
export const dayuAgentService = defineService(DAYU_AGENT_SERVICE, {
  errors: DayuError,
  methods: {
    /** Those that the caller may read. */
    instances: idempotentMethod({
      /** `applications`: the applications that the agent is set to run. */
      response: z.object({ instances: z.array(instanceSchema), applications: z.array(z.string()).optional() }),
      access: 'identified',
    }),
    /** Runs a command in the directory and with the environment of an instance. Errors: UnknownApplication, StartFailed. */
    exec: streamMethod({
      /** `instance`: the role, such as `web`, or `web.2` for its second instance. */
      request: z.object({ application: applicationName, instance: z.string(), command: z.array(z.string().min(1)).min(1) }),
      /** Standard input, as attachments. */
      up: z.object({}),
      /** Output, as attachments. */
      down: z.object({ isError: z.boolean() }),
      response: z.object({ code: z.int() }),
      access: { operation: 'run', on: ofProgram },
    }),
    /** Names of the instances of an application that have written a log on this node, whether they still run or not. */
    logs: idempotentMethod({
      request: z.object({ application: applicationName }),
      response: z.object({ instances: z.array(z.string()) }),
      access: { operation: 'read', on: ofApplication },
    }),
    /** The standard output and error of one instance: at most `length` bytes from `offset`. */
    log: idempotentMethod({
      request: z.object({
        application: applicationName,
        role: z.string(),
        offset: z.int().min(0),
        length: z.int().min(1).max(4_194_304),
        withMarks: z.boolean().optional(),
      }),
      response: z.object({ totalBytes: z.int(), marks: z.array(logMarkSchema).optional() }),
      replyAttachment: true,
      access: { operation: 'read', on: ofApplication },
    }),
  },
});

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
