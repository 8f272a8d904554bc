import { UTF8_LOCALE } from '../../base/locale.ts';
import { trustVariables } from '../../base/trust.ts';
import { BUILT_IN_TEMPORAL, type Deployment, isPipelineRole } from '../contract.ts';

/** Facts about the node and the cluster that service instances get as environment variables. */
export interface NodeInfo {
  node: string;
  cluster: string;
  nuwa: readonly string[];
  caFile?: string | undefined;
  /** The agent's own environment. Only a few of its variables are passed on. */
  own: NodeJS.ProcessEnv;
  /** How built-in roles (parts of Feitian, such as database keepers) are started. */
  builtIn?: { command: readonly string[]; environment: Readonly<Record<string, string>>; temporal?: string };
}

/** Only listed variables are passed, because the agent's environment contains keys and addresses that services must not see. */
const INHERITED_VARIABLES = ['PATH', 'HOME', 'LANG', 'TZ'];
/** The launcher of a local cluster uses this variable to find all processes that it started. */
const LAUNCH_ID = 'FEITIAN_LAUNCH_ID';
/** The variable that identifies the process of an instance. It is set for no other process. */
export const INSTANCE_ID = 'FEITIAN_INSTANCE_ID';

export interface InstanceInfo {
  id: string;
  role: string;
  deployment: Deployment;
  ports: Readonly<Record<string, number>>;
  tmp: string;
  hasSandbox?: boolean;
  /** The secrets in plain text. */
  secrets: Readonly<Record<string, string>>;
  /** Volume paths by environment variable. */
  volumes: Readonly<Record<string, string>>;
}

/** The environment of an instance's process. Later sources override earlier ones: node, release, configuration with its secrets, Dayu. */
export function instanceEnvironment(instance: InstanceInfo, nodeInfo: NodeInfo): Record<string, string> {
  const { release, configuration } = instance.deployment;
  const role = release.descriptor.roles[instance.role]!;
  const { builtIn, environment } = role;
  const temporal = isPipelineRole(role) && nodeInfo.builtIn?.temporal;
  const first = Object.values(instance.ports)[0];
  return {
    LANG: UTF8_LOCALE,
    ...pick(nodeInfo.own, INHERITED_VARIABLES),
    ...(builtIn ? nodeInfo.builtIn?.environment : {}),
    ...(temporal ? { [BUILT_IN_TEMPORAL]: temporal } : {}),
    ...(instance.hasSandbox && !builtIn ? { HOME: instance.tmp } : {}),
    TMPDIR: instance.tmp,
    ...(builtIn ? {} : trustVariables({ ...environment, ...configuration.values, ...instance.secrets }, nodeInfo.caFile)),
    ...environment,
    ...configuration.values,
    ...instance.secrets,
    ...(first === undefined ? {} : { PORT: String(first) }),
    ...Object.fromEntries(Object.entries(instance.ports).map(([name, port]) => [`PORT_${name.toUpperCase()}`, String(port)])),
    ...instance.volumes,
    FEITIAN_APPLICATION: release.application,
    FEITIAN_ROLE: instance.role,
    FEITIAN_VERSION: release.version,
    FEITIAN_NODE: nodeInfo.node,
    FEITIAN_CLUSTER: nodeInfo.cluster,
    FEITIAN_NUWA: nodeInfo.nuwa.join(','),
    [INSTANCE_ID]: instance.id,
    // Last, so that neither a release nor a configuration can hide an instance from its launcher.
    ...pick(nodeInfo.own, [LAUNCH_ID]),
  };
}

function pick(env: NodeJS.ProcessEnv, names: readonly string[]): Record<string, string> {
  return Object.fromEntries(names.flatMap((name) => (env[name] === undefined ? [] : [[name, env[name]]])));
}

export const instanceIdEntry = (id: string): string => `${INSTANCE_ID}=${id}\0`;
