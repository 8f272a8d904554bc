/** The settings with which a node reaches its package indexes. Installers get them, and programs don't. */

import { existsSync, realpathSync } from 'node:fs';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { SYSTEM_AUTHORITIES } from '../base/trust.ts';

const SETTINGS: readonly RegExp[] = [
  /^(?:PIP|UV)_/,
  /^POETRY_(?:HTTP_BASIC|CERTIFICATES|REPOSITORIES|INSTALLER|REQUESTS|SOLVER)_/,
  /^(?:https?|all|no)_proxy$/i,
  /^(?:SSL_CERT_(?:FILE|DIR)|SSL_CLIENT_CERT|(?:REQUESTS|CURL)_CA_BUNDLE|GIT_SSL_CAINFO|NODE_EXTRA_CA_CERTS)$/,
  // `npm run` sets many more, which describe the project that started the node.
  /^npm_config_(?:registry|(?:https_|no)?proxy|ca|cafile|cert|key|strict_ssl|fetch_\w+|nodedir|ignore_scripts|globalconfig|_auth\w*|[@/].*)$/i,
  /^YARN_(?:REGISTRY|NPM_\w+)$/,
];

/** The variables that name a configuration file, and its default location below the home directory. An image lacks the `system` file. */
const FILES = [
  { variables: ['npm_config_userconfig', 'NPM_CONFIG_USERCONFIG'], path: '.npmrc' },
  { variables: [], path: '.pip/pip.conf', system: '/etc/pip.conf' },
  { variables: [], path: '.config/pip/pip.conf' },
  { variables: ['UV_CONFIG_FILE'], path: '.config/uv/uv.toml', system: '/etc/uv/uv.toml' },
  { variables: [], path: '.config/pypoetry/config.toml' },
  { variables: [], path: '.config/pypoetry/auth.toml' },
  { variables: ['NETRC'], path: '.netrc' },
  { variables: ['PIP_CONFIG_FILE'], path: undefined },
];

const ABSOLUTE_PATH = /(?<=^|[\s=,"']|file:\/\/)\/[^\s,"']+/g;

/** Matches the names of all these variables. */
export const INSTALLER_VARIABLES: readonly RegExp[] = [
  ...SETTINGS,
  ...FILES.flatMap(({ variables }) => variables.map((name) => new RegExp(`^${name}$`))),
];

/**
 * Returns the installer's variables, from those of the node. A sandboxed installer can't read the node's home directory, so it gets copies of the
 * configuration files in `ownHome`. For one in an image, the paths in all settings lead to the node's files below `nodeRoot`.
 */
export async function installerSettings(
  env: NodeJS.ProcessEnv,
  ownHome: string | undefined,
  nodeRoot?: string,
): Promise<Record<string, string>> {
  const settings: Record<string, string> = {};
  const asSeen = (text: string): string =>
    nodeRoot ? text.replace(ABSOLUTE_PATH, (path) => (existsSync(path) ? join(nodeRoot, realpathSync(path)) : path)) : text;
  // An image may have no authorities, and lacks the private ones.
  const authorities = nodeRoot && SYSTEM_AUTHORITIES.find(existsSync);
  if (authorities) settings.SSL_CERT_FILE = asSeen(authorities);
  const pass = (name: string): void => {
    if (env[name] !== undefined) settings[name] = asSeen(env[name]);
  };
  for (const name of Object.keys(env)) if (SETTINGS.some((pattern) => pattern.test(name))) pass(name);
  if (ownHome === undefined) pass('XDG_CONFIG_HOME');
  else settings.HOME = ownHome;

  for (const { variables, path, system } of FILES) {
    const variable = variables.find((name) => env[name]);
    const original = variable ? env[variable] : path && defaultLocation(env, path);
    const text = (await textOf(original)) || (await textOf(nodeRoot && system));
    if (text === '') continue;
    // npm expands variables in its files, usually for a token.
    for (const [, name] of text.matchAll(/\$\{(\w+)\??\}/g)) pass(name!);
    if (variable) pass(variable);
    if (ownHome === undefined) continue;
    const copy = join(ownHome, path ?? variable!);
    await mkdir(dirname(copy), { recursive: true });
    await writeFile(copy, asSeen(text), { mode: 0o600 }); // Python refuses a .netrc that others can read
    if (variable) settings[variable] = copy;
  }
  return settings;
}

const textOf = async (file: string | undefined): Promise<string> => (file ? readFile(file, 'utf8').catch(() => '') : '');

function defaultLocation({ HOME, XDG_CONFIG_HOME }: NodeJS.ProcessEnv, path: string): string | undefined {
  if (XDG_CONFIG_HOME && path.startsWith('.config/')) return join(XDG_CONFIG_HOME, path.slice('.config/'.length));
  return HOME && join(HOME, path);
}
