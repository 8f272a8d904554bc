import { z } from 'zod';
import { namesSource } from '../fuxi/source-contract.ts';
import { isKeeperName } from '../zhongkui/owners-contract.ts';

/**
 * Types and constants of ACE (web apps), shared by the command line, the build job and app packages.
 * - An *app* is a source directory, such as an Express or a Django project. It becomes a Dayu application with the role `web`.
 * - A *push* uploads, builds and deploys a new version. Its *build* is a Fuxi job that turns the sources into a package.
 */

/** The role of an app's web server. The router sends an application's requests to the role of this name. */
export const APP_ROLE = 'web';

/** Environment variable that distinguishes apps from other services. Its value is the runtime. */
export const RUNTIME_VARIABLE = 'FEITIAN_RUNTIME';
export const RUNTIMES = ['node', 'python', 'other'] as const;
export type Runtime = (typeof RUNTIMES)[number];

/** The directory in an app's package for the files that the build adds. */
export const APP_DIRECTORY = '.ace';

/** Builds write their package below this Pangu directory. From there it is moved to Dayu's packages. */
export const BUILDS_DIRECTORY = '/.ace/builds';

/** The workflow type that runs an app's scheduled command once. A Temporal Schedule starts it. */
export const CRON_WORKFLOW_TYPE = 'aceCron';

export const cronSchema = z.strictObject({
  cluster: z.string().min(1),
  application: z.string().min(1),
  /** The program and its arguments. */
  command: z.array(z.string()).min(1),
  user: z.string().min(1).max(100).default('default'),
});
export type CronDocument = z.input<typeof cronSchema>;
export type Cron = z.output<typeof cronSchema>;

/** The workflow type of `feitian app push`, from the build to the end of the rollout. */
export const PUSH_WORKFLOW_TYPE = 'acePush';

/** One workflow id per app, so that only one push of it runs at a time. */
export const pushId = (app: string): string => `push-${app}`;

export const pushSchema = z.strictObject({
  cluster: z.string().min(1),
  app: z.string().min(1),
  version: z.string().min(1),
  user: z.string().min(1).max(100).default('default'),
  /** Path in Pangu of the archive with the sources and the build script. */
  sources: z.string().min(1),
  /** The `dayu.json` of the new version. */
  descriptor: z.record(z.string(), z.unknown()),
  /** The `release` command of the Procfile. */
  release: z.string().min(1).optional(),
  /** Input of the rollout workflow. The children of a push have the cluster's rights, with which no source may be fetched. */
  rollout: z.record(z.string(), z.unknown()).refine((rollout) => !namesSource(rollout), 'must have a "version", and no "source"'),
  /** Signature that proves who pushes. Required in clusters with keys. */
  pusher: z.strictObject({ token: z.string(), proof: z.string(), expires: z.int() }).optional(),
});
export type Push = z.output<typeof pushSchema>;

/** Whether a push touches only its own app. The version is a part of paths and ids, where `a` with `b-v1` would be `a-b` with `v1`. */
export function isPlainPush({ app, version, descriptor }: Readonly<Record<string, unknown>>): boolean {
  if (typeof app !== 'string' || typeof version !== 'string' || isKeeperName(app)) return false;
  return /^v\d+$/.test(version) && (descriptor as { name?: unknown } | undefined)?.name === app;
}

export const PUSH_PHASES = ['building', 'releasing', 'deploying', 'done', 'failed', 'cancelled'] as const;

/** Result of the workflow query `progress`. */
export interface PushProgress {
  phase: (typeof PUSH_PHASES)[number];
  /** The steps that have started, in order. */
  steps: PushStep[];
  /** Set once the build has ended. */
  built?: BuiltPackage;
}

export interface PushStep {
  kind: 'build' | 'release' | 'rollout';
  workflowId: string;
  runId: string;
}

/** Result of the `acePush` workflow. */
export interface BuiltPackage {
  digest: string;
  bytes: number;
}
