/**
 * Provides the Node.js version that an app asks for: `node node-version.cjs VERSION FILE`. A version that this node lacks is downloaded into the
 * package. If that fails, the build prints a notice and uses the installed version.
 */
const { spawnSync } = require('node:child_process');
const { existsSync, readdirSync, realpathSync, renameSync, rmSync, symlinkSync } = require('node:fs');
const { createRequire } = require('node:module');
const { delimiter } = require('node:path');

const [wanted, file] = process.argv.slice(2);
const own = process.versions.node;
const home = `${process.cwd()}/.ace/pnpm`;

/** pnpm wants its directory to be in PATH. */
const env = { ...process.env, PNPM_HOME: home, PATH: `${home}${delimiter}${process.env.PATH}` };
const run = (...args) => spawnSync('npm', ['exec', '--yes', ...args], { encoding: 'utf8', env });

function isIn(range) {
  const npm = process.env.PATH.split(delimiter)
    .map((directory) => `${directory}/npm`)
    .find(existsSync);
  try {
    // npm bundles the `semver` module.
    return createRequire(realpathSync(npm))('semver').satisfies(own, range);
  } catch {
    return run('semver@7', '--', '--range', range, own).status === 0;
  }
}

/** Whether the running Node.js satisfies the request. Besides ranges, nvm accepts `node`, `lts/*` and LTS names such as `lts/iron`. */
function isOwn() {
  const [name, line = '*'] = wanted.toLowerCase().split('/');
  const { lts } = process.release;
  if (name === 'lts') return lts !== undefined && (line === '*' || line === lts.toLowerCase());
  return /^(node|stable|latest|current)$/.test(name) || isIn(wanted);
}

function fetchWanted() {
  const { status, stdout, stderr } = run('pnpm@10', '--', 'env', 'add', '--global', wanted.replace(/^lts\/\*?/i, '') || 'lts');
  if (status !== 0) return console.log(`${stdout}${stderr}`);
  const [version] = readdirSync(`${home}/nodejs`);
  renameSync(`${home}/nodejs/${version}`, '.ace/node');
  for (const part of ['include', 'share']) rmSync(`.ace/node/${part}`, { recursive: true, force: true });
  // pnpm leaves these links out, and each version of Node.js needs its own npm.
  for (const tool of ['npm', 'npx']) symlinkSync(`../lib/node_modules/npm/bin/${tool}-cli.js`, `.ace/node/bin/${tool}`);
  return version;
}

if (!isOwn()) {
  const version = fetchWanted();
  rmSync(home, { recursive: true, force: true });
  console.log(
    version
      ? `feitian: ${file} asks for Node.js ${wanted}, so the app brings Node.js ${version} along`
      : `feitian: ${file} asks for Node.js ${wanted}, which can't be had here; the app runs with Node.js ${own}`,
  );
}
