/** The messages between Tubo and the runner (the process that runs a container's attempts), as JSON over the runner's IPC channel. */

import type { SecurityConfig } from '../../zhongkui/contract.ts';
import type { AttemptResult, BatchRequest } from '../batch-contract.ts';
import type { InstanceValues, Program } from '../contract.ts';
import type { FileSettings, Rest, SliceOrder } from '../files-contract.ts';
import type { ReportedTable } from '../progress-contract.ts';
import type { WaitCause } from '../wait-contract.ts';

/** How the node reaches servers outside the cluster. */
export interface DownloadSettings {
  /** Variables such as `https_proxy`, which may have a password. */
  proxies: Record<string, string>;
  /** All certificates that the node trusts, as PEM. */
  authorities?: string;
}

/** Tubo → runner: run this attempt. Only one at a time: the next assignment comes after the result of the previous one. */
export interface AttemptAssignment
  extends FileSettings,
    SliceOrder,
    Pick<
      BatchRequest,
      | 'job'
      | 'task'
      | 'resources'
      | 'program'
      | 'input'
      | 'sideInputs'
      | 'output'
      | 'variables'
      | 'valueTypes'
      | 'timeoutMs'
      | 'isLast'
      | 'checks'
      | 'followers'
      | 'callIntervalsMs'
    > {
  instance: number;
  attempt: number;
  /** What was unpacked in the working directory: the task's package, or (`sent`) the files that were uploaded with the job. */
  unpacked?: 'package' | 'sent';
  /** Set by the runner, when it has taken the tree out of `output`, and the program writes it to `out`. */
  hasTree?: true;
  /** The image in which the program runs. */
  image?: ImageOfTask;
  /** Set if the command can't reach any network. */
  network?: false;
  /** The values of `forEach` for this instance. */
  values?: InstanceValues;
  /** More variables for the program: the user's own, secrets, libraries and devices. Only the program may get them, not what sets up its sandbox. */
  env?: Record<string, string>;
  /** The values of all secrets of the job, which logs and messages must not show. The program gets only those in `env`. */
  masked?: string[];
  /** The authorities that the program should trust, if `env` has an address with TLS. */
  caFile?: string;
  /** Set for a task that fetches a source or runs dbt. */
  downloads?: DownloadSettings;
  /** File for standard error. */
  logFile: string;
  /** Absent if the cluster does not authenticate callers. */
  identity?: AttemptIdentity;
  /** W3C traceparent. The program gets it as TRACEPARENT. */
  trace?: string;
}

/** A private key in PEM and its token. They are valid for one attempt only. */
export interface AttemptIdentity {
  key: string;
  token: string;
}

/** Tubo → runner: a renewed identity for the running attempt. */
export interface IdentityRenewal {
  kind: 'identity';
  identity: AttemptIdentity;
}

/** Tubo → runner, before another task: end the processes of the last one, and restore its files. */
export interface EndTask {
  kind: 'endTask';
}

/** Tubo → runner, before the program gets SIGTERM. The runner answers with the same message. */
export interface Stopping {
  kind: 'stopping';
}

/** What a runner waits for: the turn of its next call at the rates of its connections, or the record of the files that the program has read. */
export type Question = 'turn' | 'reads';

/** Tubo → runner. */
export interface Answer {
  kind: 'answer';
  question: Question;
  error?: string | undefined;
}

/** What another task can reuse. */
export type Reusable = 'nothing' | 'runner' | 'runner-and-files';

/** Runner → Tubo. */
export type RunnerMessage =
  | { kind: 'ready' }
  | Stopping
  | { kind: 'question'; question: Question }
  /** The running attempt leaves these units to others. */
  | { kind: 'rest'; rest: Rest }
  /** The attempt has found or finished these tables. */
  | { kind: 'tables'; tables: ReportedTable[] }
  /** The attempt has begun to wait, or without a `cause` goes on. */
  | { kind: 'wait'; cause?: WaitCause | undefined }
  /** Sent about every half second while an attempt runs. */
  | { kind: 'progress'; bytesIn: number; recordsIn: number }
  /** `isTidy`: the working directory was restored for the next attempt. `isSpent`: the runner must not be reused for another task. */
  | { kind: 'result'; result: AttemptResult; isTidy?: boolean; isSpent?: boolean }
  | { kind: 'taskEnded'; reusable: Reusable }
  /** Sent instead of a result if the attempt needs a fresh runner, one that has run no other task. */
  | { kind: 'unfit' };

/** An image that was unpacked on this node. */
export interface ImageOfTask {
  /** Names the image's content, and is the same on all nodes. */
  id: string;
  /** The directory of its root file system. */
  root: string;
  /** The image's environment variables, such as `PATH=/usr/bin`. */
  environment: string[];
  /** Has the image's /etc/passwd and /etc/group with the container's user. */
  accountsDirectory: string;
  /** Files and directories of the node, with their paths in the image. */
  mounts: { from: string; to: string }[];
  isForInstaller?: true;
}

/** Sandbox settings. Programs run as `uid`. `hasNamespaces`: commands also have their own /tmp and see only their own processes. */
export interface RunnerSandbox {
  uid: number;
  hasNamespaces: boolean;
  /** Set if the runner is started with a private /dev/shm. */
  hasOwnShm?: boolean;
  /** The groups that tasks with GPUs need to open their devices. */
  gpuGroups?: readonly number[];
}

/** The runner's configuration, passed as environment variables. Programs see only `FEITIAN_PROGRAMS_DIR` and their attempt's variables. */
export interface RunnerEnvironment {
  cluster: string;
  node: string;
  /** Kuafu addresses of the Nuwa servers. */
  nuwa: string[];
  /** The host's certificate and key, if the cluster uses TLS. */
  tls?: SecurityConfig['tls'];
  /** Directories with programs that do not belong to a package. */
  programs: string[];
  /** Directories whose files jobs may use. */
  sharedDirectories: readonly string[];
  /** The container's own directory: `work/` (working directory), `scratch/` (spills), `tmp/`, `programs/` (fetched from Pangu). */
  directory: string;
  /** Set if programs run in a sandbox. */
  sandbox?: RunnerSandbox;
}

export function toEnvironment(environment: RunnerEnvironment): Record<string, string> {
  return {
    FEITIAN_CLUSTER: environment.cluster,
    FEITIAN_NODE: environment.node,
    FEITIAN_NUWA: environment.nuwa.join(','),
    ...(environment.tls ? { FEITIAN_TLS_CERTIFICATE: environment.tls.certificateFile, FEITIAN_TLS_KEY: environment.tls.keyFile } : {}),
    FEITIAN_PROGRAMS: environment.programs.join(':'),
    FEITIAN_SHARED_DIRECTORIES: environment.sharedDirectories.join(','),
    FEITIAN_CONTAINER_DIR: environment.directory,
    ...(environment.sandbox ? { FEITIAN_CONTAINER_FENCE: JSON.stringify(environment.sandbox) } : {}),
  };
}

export function fromEnvironment(env: NodeJS.ProcessEnv): RunnerEnvironment {
  const value = (name: string): string => {
    const text = env[name];
    if (text === undefined) throw new Error(`${name} is not set; the runner can only be started by Tubo`);
    return text;
  };
  const { FEITIAN_TLS_CERTIFICATE: certificateFile, FEITIAN_TLS_KEY: keyFile, FEITIAN_CONTAINER_FENCE: sandbox } = env;
  return {
    cluster: value('FEITIAN_CLUSTER'),
    node: value('FEITIAN_NODE'),
    nuwa: value('FEITIAN_NUWA').split(',').filter(Boolean),
    ...(certificateFile !== undefined && keyFile !== undefined ? { tls: { certificateFile, keyFile } } : {}),
    programs: value('FEITIAN_PROGRAMS').split(':').filter(Boolean),
    sharedDirectories: value('FEITIAN_SHARED_DIRECTORIES').split(',').filter(Boolean),
    directory: value('FEITIAN_CONTAINER_DIR'),
    ...(sandbox === undefined ? {} : { sandbox: JSON.parse(sandbox) as RunnerSandbox }),
  };
}

/** The runner's variable with the short path of `tmp`, which is new for each runner. */
export const SHORT_TMP_VARIABLE = 'FEITIAN_CONTAINER_TMP';

export const PROGRESS_MS = 500;

/** The longest time between two `progress` messages. Each drains the runner's own pipe, to which commands and functions don't print. */
export const progressMsMax = (program: Program): number =>
  program.kind === 'command' || program.kind === 'function' ? 30_000 : PROGRESS_MS;
