/** The variables that `init` and `join` keep for a host's processes. They reach the unit and the manual from this table. */

import { INSTALLER_VARIABLES } from '../../services/libraries/client.ts';
import { OIDC_VARIABLES } from '../directory/secure-file.ts';
import { BUILDS_VARIABLE } from '../setup/postgres-builds.ts';
import { fitsInUnit } from '../systemd/units.ts';

export interface HostVariables {
  /** `…` stands for any ending. */
  names: readonly string[];
  /** Further names, which `about` describes. */
  patterns?: readonly RegExp[];
  about: string;
}

export const HOST_VARIABLES: readonly HostVariables[] = [
  { names: [BUILDS_VARIABLE], about: 'directories with [builds of Postgres](reference/databases.md#programs-on-the-nodes)' },
  { names: ['FEITIAN_TEMPORAL_RELEASES'], about: "a mirror of [Temporal's releases](../infra/temporal-server/README.md#a-start)" },
  {
    names: ['https_proxy', 'no_proxy', 'SSL_CERT_FILE', 'NODE_EXTRA_CA_CERTS', 'PIP_…', 'UV_…'],
    patterns: INSTALLER_VARIABLES,
    about: 'proxies, authorities, and all other [settings of package indexes](reference/libraries.md#private-indexes-and-proxies)',
  },
  { names: ['AWS_…'], about: 'the [store of backups](reference/backup.md#object-storage-settings)' },
  { names: OIDC_VARIABLES, about: '[logins with OpenID Connect](web-login.md)' },
  {
    names: ['FEITIAN_OSS_REGION', 'FEITIAN_OSS_DOMAINS', 'FEITIAN_ODPS_MEMORY', 'FEITIAN_ODPS_INPUT'],
    about: '[settings](#settings-of-a-role) of S3 and SQL; give the same to all hosts',
  },
  {
    names: ['FEITIAN_CLOSED_ADDRESSES', 'FEITIAN_OPEN_ADDRESSES', 'FEITIAN_ROUTER_BYPASS'],
    about: '[settings](#settings-of-a-role) of the sandbox and the router',
  },
  { names: ['FEITIAN_LOG_LEVEL', 'GF_PATHS_HOME'], about: '[as for a local cluster](#variables-of-all-commands)' },
];

/** These differ from shell to shell, so a repeated command must not restart the roles for them. Only the unit gets them. */
export const SESSION_VARIABLES: readonly string[] = ['PATH', 'HOME', 'LANG', 'XDG_CACHE_HOME', 'XDG_CONFIG_HOME'];

type Variables = Readonly<Record<string, string | undefined>>;

const isDeclared = (name: string): boolean =>
  HOST_VARIABLES.some(
    ({ names, patterns = [] }) =>
      names.some((each) => (each.endsWith('…') ? name.startsWith(each.slice(0, -1)) : name === each)) ||
      patterns.some((pattern) => pattern.test(name)),
  );

const pick = (env: Variables, isWanted: (name: string) => boolean): Record<string, string> =>
  Object.fromEntries(Object.entries(env).filter((each): each is [string, string] => each[1] !== undefined && isWanted(each[0])));

/** An empty value is kept, because it unsets the variable. */
export const hostVariablesIn = (env: Variables): Record<string, string> => pick(env, isDeclared);

export const sessionVariablesIn = (env: Variables): Record<string, string> => pick(env, (name) => SESSION_VARIABLES.includes(name));

/** A unit cannot hold a line break, as in `npm_config_ca`. Such a variable is unset there, and the agent takes it from host.json. */
export const unitVariablesIn = (env: Variables): Record<string, string> =>
  Object.fromEntries(Object.entries(hostVariablesIn(env)).map(([name, value]) => [name, fitsInUnit(value) ? value : '']));

/** Sets the host's variables in `env`, and removes the empty ones. @returns `env` */
export function assignVariables<Value>(env: Record<string, Value | string>, variables: Readonly<Record<string, string>>): typeof env {
  for (const [name, value] of Object.entries(variables))
    if (value === '') delete env[name];
    else env[name] = value;
  return env;
}
