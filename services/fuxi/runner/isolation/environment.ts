/**
 * The environment variables of Tubo that are passed on to containers. Only listed variables are passed, because Tubo's environment contains
 * keys and addresses that programs must not see.
 */

import { UTF8_LOCALE } from '../../../base/locale.ts';
import { wrapVariables } from '../../../base/wrapped-variables.ts';
import { accountVariables } from '../../../sandbox/contract.ts';
import { packsSource } from '../../core/sources/fetch-job.ts';
import { fileVariables } from '../../files/local-files.ts';
import type { AttemptAssignment } from '../messages.ts';
import type { RunnerServices } from '../runner-services.ts';
import { downloadVariables } from './download-variables.ts';
import { jobAccount } from './sandbox.ts';
import { variablesWithTrust } from './trust.ts';

const PASSED = ['PATH', 'HOME', 'USER', 'LOGNAME', 'SHELL', 'TZ'];

/** The same locale on every host: text is UTF-8 and is sorted by its bytes. `LC_ALL` would override both, so it is not set. */
const LOCALE = { LANG: 'C', LC_COLLATE: 'C', LC_CTYPE: UTF8_LOCALE };

export function passedEnvironment(env: NodeJS.ProcessEnv): Record<string, string> {
  const passed: Record<string, string> = { ...LOCALE };
  for (const name of PASSED) {
    const value = env[name];
    if (value !== undefined) passed[name] = value;
  }
  return passed;
}

/** The variables that all programs of a container get. The runner itself keeps the node's `HOME`, because as root it must not read a program's. */
export function containerEnvironment({ sandbox, tmpDirectory }: Pick<RunnerServices, 'sandbox' | 'tmpDirectory'>): Record<string, string> {
  // Tubo sets this to hide the node's GPUs. The value of a task that has some replaces it.
  const { CUDA_VISIBLE_DEVICES } = process.env;
  return {
    ...passedEnvironment(process.env),
    ...(CUDA_VISIBLE_DEVICES ? { CUDA_VISIBLE_DEVICES } : {}),
    ...(sandbox && accountVariables(jobAccount(sandbox, tmpDirectory))),
  };
}

/** FEITIAN_TMPDIR is the real path, which marks the container's processes (`containerEnvEntry`). */
export const tmpVariables = ({
  tmpDirectory,
  shortTmpDirectory,
}: Pick<RunnerServices, 'tmpDirectory' | 'shortTmpDirectory'>): Record<string, string> => ({
  TMPDIR: shortTmpDirectory ?? tmpDirectory,
  FEITIAN_TMPDIR: tmpDirectory,
});

const JOB_VARIABLE =
  /^(FEITIAN_(DATE|HOUR|(PARAMETER|EACH)_\w+)|CUDA_VISIBLE_DEVICES|(LOCAL_)?RANK|WORLD_SIZE|MASTER_(ADDR|PORT)|GLOO_SOCKET_IFNAME)$/;

/** Selects the variables that Feitian sets for a job. Any other variable, such as `LD_PRELOAD`, could subvert the programs that set up the sandbox. */
export const jobVariables = ({ variables = {} }: AttemptAssignment): Record<string, string> =>
  Object.fromEntries(Object.entries(variables).filter(([name]) => JOB_VARIABLE.test(name)));

/** The environment of a task's command. `directories.sent` has the programs that were uploaded with the job. */
export function programEnvironment(assignment: AttemptAssignment, services: RunnerServices): Record<string, string> {
  const env = {
    ...variablesWithTrust(assignment, services),
    ...(packsSource(assignment.program) && downloadVariables(assignment, services)),
  };
  return {
    ...containerEnvironment(services),
    ...jobVariables(assignment),
    ...fileVariables(assignment, services),
    ...tmpVariables(services),
    FEITIAN_JOB: assignment.job.workflowId,
    FEITIAN_TASK: assignment.task,
    FEITIAN_INSTANCE: String(assignment.instance),
    FEITIAN_ATTEMPT: String(assignment.attempt),
    FEITIAN_NODE: services.node,
    ...(assignment.trace === undefined ? {} : { TRACEPARENT: assignment.trace }),
    FEITIAN_PROGRAMS_DIR: services.directories.package ?? services.directories.sent ?? services.directories.programs[0] ?? '',
    ...(services.sandbox?.hasNamespaces ? wrapVariables(env) : env),
  };
}
