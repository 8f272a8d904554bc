/**
 * Entry point of `npm run demo`, `npm test` and others on a fresh clone: plain JavaScript without dependencies. It installs the packages if they
 * are missing or do not match package-lock.json, then starts the actual program with the same terminal, signals and exit code.
 */
import { spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';

const ROOT = dirname(dirname(fileURLToPath(import.meta.url)));
const NODE_MIN = [20, 20];
const INSTALLED_HASH_FILE = join(ROOT, 'node_modules', '.feitian-installed');
const RUNNER = ['--import', 'tsx', 'test/runner/main.ts'];

/** Node's arguments for each command. */
const COMMANDS = {
  install: undefined, // only the packages
  demo: ['infra/bin/feitian.mjs', 'demo'],
  bench: ['--import', 'tsx', 'test/bench/main.ts'],
  soak: ['--import', 'tsx', 'test/soak/main.ts'],
  test: [...RUNNER, 'quick'],
  'test:core': [...RUNNER, 'core'],
  'test:suite': [...RUNNER, 'suite'],
  'test:changed': [...RUNNER, 'changed'],
  'test:all': [...RUNNER, 'all'],
  'test:clusters': [...RUNNER, 'clusters'],
};

/** Exit code for the signal that stopped this process; 0 if there was none. */
let signalExitCode = 0;

async function main([name, ...args]) {
  if (!Object.hasOwn(COMMANDS, name)) fail(`usage: node infra/bootstrap.mjs ${Object.keys(COMMANDS).join('|')} [arguments]`, 2);
  const [major, minor] = process.versions.node.split('.').map(Number);
  if (major < NODE_MIN[0] || (major === NODE_MIN[0] && minor < NODE_MIN[1])) {
    fail(`Feitian needs Node ${NODE_MIN.join('.')} or newer; this is ${process.versions.node} (${process.execPath}).`, 1);
  }
  const installMs = await installPackages();
  if (!COMMANDS[name]) return;
  // Compile the `feitian` command once, so that the first tests don't each do it. The tests report any compile error.
  const runsTests = name.startsWith('test') && !args.includes('--list');
  const compiled = runsTests && (await (await import('./bin/compile.mjs')).compiledMain().catch(() => undefined));
  const env = {
    ...process.env,
    ...(installMs > 0 ? { FEITIAN_INSTALL_MS: String(installMs) } : {}),
    ...(compiled ? { FEITIAN_BUILD: dirname(compiled) } : {}),
  };
  // NODE_EXTRA_CA_CERTS more than doubles the startup time of each Node process. It is needed only for external servers, or for jobs that a user may
  // run later (`--keep`).
  if (!env.TEMPORAL_ADDRESS && !env.FEITIAN_DATABASE_URL && !args.includes('--keep')) delete env.NODE_EXTRA_CA_CERTS;
  process.exit(await run(process.execPath, [...COMMANDS[name], ...args], { cwd: ROOT, env }));
}

/** @returns the time it took in milliseconds; 0 if nothing had to be installed */
async function installPackages() {
  const lock = readFileSync(join(ROOT, 'package-lock.json'));
  const wanted = createHash('sha256').update(lock).update(`${process.platform}-${process.arch}`).digest('hex');
  if (read(INSTALLED_HASH_FILE) === wanted) return 0;
  if (isInstalled(JSON.parse(lock).packages)) {
    writeFileSync(INSTALLED_HASH_FILE, wanted);
    return 0;
  }
  const startedMs = performance.now();
  console.log('Installing the packages of package-lock.json (npm ci) …');
  // Prefer the npm that started us. The PATH may have another one or none.
  const npm = process.env.npm_execpath ?? '';
  const [command, ...before] = /npm-cli\.js$/.test(npm) ? [process.execPath, npm] : ['npm'];
  // With NODE_ENV=production, npm would leave out the packages for tests.
  const ci = [...before, 'ci', '--include=dev', '--no-audit', '--no-fund', '--loglevel=error'];
  // The lock file fixes versions and hashes, so cached metadata is as good as new. Asking the registry would double the time.
  let code = await run(command, [...ci, '--prefer-offline'], { cwd: ROOT });
  if (code !== 0 && !signalExitCode) {
    console.log('Trying again without cached metadata …');
    code = await run(command, ci, { cwd: ROOT });
  }
  if (signalExitCode) process.exit(signalExitCode);
  if (code !== 0) fail('npm ci failed, see the messages above. It needs access to a package registry.', 1);
  writeFileSync(INSTALLED_HASH_FILE, wanted);
  return Math.round(performance.now() - startedMs);
}

/** Whether exactly these packages are installed, according to the list that npm writes at the end of an installation. */
function isInstalled(wanted) {
  const installed = JSON.parse(read(join(ROOT, 'node_modules', '.package-lock.json')) ?? '{}').packages;
  if (!installed) return false;
  return Object.entries(wanted).every(([path, { version, integrity, optional, devOptional, extraneous }]) => {
    if (path === '') return true;
    const found = installed[path];
    // Optional packages for other platforms may be missing.
    return found ? found.version === version && found.integrity === integrity : Boolean(optional || devOptional || extraneous);
  });
}

function read(path) {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return undefined;
  }
}

/** Passes signals on and waits for the child, which may have to stop a cluster first. */
function run(command, args, options) {
  return new Promise((resolve) => {
    const child = spawn(command, args, { stdio: 'inherit', ...options });
    const pass = (signal) => {
      signalExitCode = exitCodeOf(signal);
      // A terminal sends Ctrl-C to the child as well. A second SIGINT could make the child stop without cleaning up.
      if (signal !== 'SIGINT' || !process.stdin.isTTY) child.kill(signal);
    };
    const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'];
    for (const signal of signals) process.on(signal, pass);
    child.once('error', (error) => fail(`${command} could not be started: ${error.message}`, 1));
    child.once('exit', (code, signal) => {
      for (const other of signals) process.off(other, pass);
      resolve(code ?? exitCodeOf(signal));
    });
  });
}

/** The exit code that a shell reports for a signal: 128 plus its number. */
const exitCodeOf = (signal) => 128 + ({ SIGHUP: 1, SIGINT: 2, SIGKILL: 9, SIGTERM: 15 }[signal] ?? 0);

function fail(message, code) {
  console.error(message);
  process.exit(code);
}

await main(process.argv.slice(2));
