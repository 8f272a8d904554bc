/**
 * Chooses the package manager of a Node.js project and its install commands. The tool and its version come from `packageManager` in package.json, or else
 * from the lock file: another version may reject that file, or install different packages than the author has. npm is on every node. It installs the
 * other tools beside the project, because the start commands of an app use them too.
 */
import { objectOf } from './object-of.ts';
import type { InstallSteps, ProjectSource } from './project.ts';

export interface NodeOptions {
  /** Tools are installed in `tools` below this directory. */
  directory: string;
  /** Set if dependencies were removed from package.json, or moved in it. Only npm then accepts the frozen lock file. */
  isTrimmed?: boolean;
  /** Install development dependencies too, and don't run `build`. */
  isPlain?: boolean;
  /** The tool of a project that names none and has no lock file. @default npm */
  fallback?: Tool['name'];
}

interface Tool {
  name: 'npm' | 'pnpm' | 'yarn' | 'bun';
  /** An npm version specifier. Undefined: use the node's own npm. */
  version?: string;
}

/** Lock files by tool, in order of precedence. */
const LOCK_FILES = [
  ['pnpm', ['pnpm-lock.yaml']],
  ['npm', ['package-lock.json', 'npm-shrinkwrap.json']],
  ['yarn', ['yarn.lock']],
  ['bun', ['bun.lock', 'bun.lockb']],
] as const;
export const NODE_LOCK_FILES = LOCK_FILES.flatMap(([, files]) => files);

export function nodePackages(
  source: ProjectSource,
  document: Record<string, unknown>,
  { directory, isTrimmed, isPlain, fallback = 'npm' }: NodeOptions,
): InstallSteps {
  const locks = LOCK_FILES.flatMap(([name, files]) => files.filter((file) => source.paths.includes(file)).map((file) => ({ name, file })));
  const tool = namedTool(document) ?? lockedTool(source, locks[0]?.name ?? fallback);
  const isLocked = locks.some(({ name }) => name === tool.name) && (!isTrimmed || tool.name === 'npm');
  const unused = locks.filter(({ name }) => name !== tool.name).map(({ file }) => file);
  const hasBuild = typeof objectOf(document.scripts).build === 'string';
  const steps = isPlain ? [fullInstall(tool, isLocked)] : installSteps(tool, isLocked, hasBuild ? [`${tool.name} run build`] : []);
  return {
    build: [...addTool(tool, directory), ...steps],
    notes: unused.length > 0 ? [`${tool.name} installs the packages, without ${unused.join(' and ')}`] : [],
  };
}

/** The tool pinned by `packageManager` (a name, an exact version and maybe a checksum: `pnpm@9.1.0+sha512.…`) or by Volta. */
function namedTool({ packageManager, volta }: Record<string, unknown>): Tool | undefined {
  const [, name, version] = /^(npm|pnpm|yarn|bun)@(\d[\w.-]*)/.exec(String(packageManager)) ?? [];
  if (name) return { name: name as Tool['name'], version: version! };
  const pinned = Object.entries(objectOf(volta)).find(([tool, pin]) => /^(pnpm|yarn)$/.test(tool) && /^\d[\w.-]*$/.test(String(pin)));
  return pinned && { name: pinned[0] as Tool['name'], version: String(pinned[1]) };
}

function lockedTool({ texts }: ProjectSource, name: Tool['name']): Tool {
  if (name === 'npm') return { name };
  if (name === 'bun') return { name, version: '1' };
  return { name, version: name === 'pnpm' ? pnpmVersionOf(texts['pnpm-lock.yaml'] ?? '') : yarnVersionOf(texts['yarn.lock'] ?? '') };
}

/** The major version of pnpm for a lock file. 9 and 10 write the same format, but 10 refuses the shorter checksums of 9. */
function pnpmVersionOf(lock: string): string {
  const format = Number(/^lockfileVersion: *'?(\d+)/m.exec(lock)?.[1] ?? 9);
  if (format >= 9) return /^(?: {4}hash|packageExtensionsChecksum|pnpmfileChecksum): *[a-z0-9]{26,32}$/m.test(lock) ? '9' : '10';
  return format === 6 ? '8' : '7';
}

function yarnVersionOf(lock: string): string {
  const format = /^__metadata:\s+version: *"?(\d+)/m.exec(lock)?.[1];
  if (format === undefined) return '1';
  return Number(format) >= 7 ? '4' : Number(format) >= 5 ? '3' : '2';
}

function addTool({ name, version }: Tool, directory: string): string[] {
  if (version === undefined) return [];
  // Yarn 2 and later are published under another package name.
  const tool = name === 'yarn' && !isYarn1(version) ? '@yarnpkg/cli-dist' : name;
  return [`npm install --prefix ${directory}/tools ${tool}@${version}`];
}

const isYarn1 = (version = ''): boolean => /^[01](\.|$)/.test(version);

function installCommand({ name, version }: Tool, isLocked: boolean): string {
  if (name === 'npm') return isLocked ? 'npm ci' : 'npm install';
  // Without a terminal, pnpm removes packages only where `CI` is set.
  if (name === 'pnpm') return `CI=1 pnpm install --${isLocked ? '' : 'no-'}frozen-lockfile`;
  const frozen = name === 'yarn' && !isYarn1(version) ? '--immutable' : '--frozen-lockfile';
  return isLocked ? `${name} install ${frozen}` : `${name} install`;
}

/** Development dependencies are requested explicitly, because NODE_ENV makes tools omit them. */
function fullInstall(tool: Tool, isLocked: boolean): string {
  const options = { npm: ' --include=dev', pnpm: ' --prod=false', yarn: isYarn1(tool.version) ? ' --production=false' : '', bun: '' };
  return installCommand(tool, isLocked) + options[tool.name];
}

/** `build` needs the development dependencies, which are pruned afterwards. */
function installSteps(tool: Tool, isLocked: boolean, build: readonly string[]): string[] {
  const { name, version } = tool;
  const hasBuild = build.length > 0;
  const install = installCommand(tool, isLocked);
  const built = [fullInstall(tool, isLocked), ...build];
  if (name === 'npm') return hasBuild ? [...built, 'npm prune --omit=dev'] : [`${install} --omit=dev`];
  if (name === 'pnpm') return hasBuild ? [...built, 'CI=1 pnpm prune --prod'] : [`${install} --prod`];
  if (name === 'bun') return hasBuild ? built : [`${install} --production`];
  if (isYarn1(version)) return hasBuild ? [...built, 'yarn install --production --ignore-scripts'] : [`${install} --production`];
  // Before version 4, only a plugin can remove development packages.
  return /^[23]\b/.test(version!) ? built : [...built, 'yarn workspaces focus --all --production'];
}
