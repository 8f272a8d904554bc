/** A built-in role runs as root with the node's key. So a node with a sandbox runs only those that Feitian itself would deploy. */
import type { Deployment } from '../contract.ts';

/** The variables that each kind of built-in role may set. Others, such as NODE_OPTIONS, could run code. */
const VARIABLES = new Map<string, readonly string[]>([
  ['rds', ['UV_THREADPOOL_SIZE']],
  ['ecs', []],
  ['pipeline', ['PIPELINE_JOB', 'PIPELINE_HOME']],
]);
const ARGUMENT = /^\w[\w-]*$/;

/** Why a node with a sandbox refuses this deployment. */
export function builtInProblem({ release: { application, descriptor }, configuration }: Deployment): string | undefined {
  for (const [role, { builtIn, command, environment, health }] of Object.entries(descriptor.roles)) {
    // Such a service would get the volume of the database.
    if (!builtIn && application.startsWith('rds-')) return 'names that begin with "rds-" are for databases; choose another name';
    if (!builtIn) continue;
    const [kind = '', verb, name] = command;
    const allowed = VARIABLES.get(kind);
    const isOwn =
      command.length === 4 && command.every((word) => ARGUMENT.test(word)) && verb === 'keep' && application === `${kind}-${name}`;
    if (!allowed || !isOwn || health.command) return `its role ${role} is no part of Feitian; remove "builtIn"`;
    const [variable] = [
      ...Object.keys(environment).filter((each) => !allowed.includes(each)),
      ...Object.keys({ ...configuration.values, ...configuration.secrets }),
    ];
    if (variable) return `a part of Feitian takes no variables; remove ${variable}`;
  }
  return undefined;
}
