/**
 * Starts a compiled program (see compile.mjs). V8 compiles each function when it is first called, which takes half of the start time of programs
 * of this size. So the result is stored next to the program, and the next process loads it: `feitian --help` takes 0.41 s of CPU time instead of
 * 0.92 s. Node 22 can do this itself (`module.enableCompileCache`), Node 20 cannot.
 */
const { createHash } = require('node:crypto');
const { accessSync, constants, readFileSync, renameSync, rmSync, writeFileSync } = require('node:fs');
const { createRequire, findSourceMap } = require('node:module');
const { dirname, join } = require('node:path');
const { Script } = require('node:vm');

/** When the code cache is written. By then a process has run most of its startup code, and even a short-lived container process is still alive. */
const SAVE_AFTER_MS = 1_000;

/** Frequent commands have their own code caches, since the shared one has only what its first process ran, usually `up`. */
const OWN_CACHE = /^(job submit|job|sql|fs) /;

/** Runs `<name>.code.js` of `directory`: a CommonJS module that is already wrapped in Node's module function. */
module.exports = function start(directory, name) {
  const filename = join(directory, `${name}.code.js`);
  const cacheFile = join(directory, `${name}-${flagsHash()}.v8`);
  const command = OWN_CACHE.exec(process.argv.slice(2).join(' '))?.[1];
  const ownFile = command && join(directory, `${command.replace(' ', '-')}-${flagsHash()}.v8`);
  const ownData = ownFile && readIfExists(ownFile);
  const cachedData = ownData ?? readIfExists(cacheFile);
  // The program is pure ASCII.
  const script = new Script(readFileSync(filename, 'latin1'), { filename, cachedData });
  if (!cachedData || script.cachedDataRejected) saveSoon(script, cacheFile);
  if (ownFile && (!ownData || script.cachedDataRejected) && !process.argv.includes('--help'))
    process.once('exit', (code) => code === 0 && saveCodeCache(script, ownFile));
  mapStackTraces(filename);
  const module = { exports: {} };
  // Packages are resolved from this file, wherever the compiled program is stored.
  script.runInThisContext()(module.exports, createRequire(__filename), module, filename, directory);
};

/**
 * V8 rejects a cache made with other flags, so each set of flags has its own. All roles share the command's cache: parsing the program and writing a
 * cache costs a process 20 MB that it never releases.
 */
function flagsHash() {
  const kind = JSON.stringify([process.execArgv, process.env.NODE_OPTIONS ?? '']);
  return createHash('sha256').update(kind).digest('hex').slice(0, 12);
}

function saveSoon(script, file) {
  const keep = () => {
    clearTimeout(timer);
    process.off('exit', keep);
    saveCodeCache(script, file);
  };
  const timer = setTimeout(keep, SAVE_AFTER_MS).unref();
  process.once('exit', keep);
}

function saveCodeCache(script, file) {
  const temporary = `${file}.${process.pid}`;
  try {
    accessSync(dirname(file), constants.W_OK); // before the work of creating the cache
    writeFileSync(temporary, script.createCachedData());
    renameSync(temporary, file);
  } catch {
    // No space or not writable. The next process compiles for itself.
    rmSync(temporary, { force: true });
  }
}

function readIfExists(file) {
  try {
    return readFileSync(file);
  } catch {
    return undefined;
  }
}

/** Maps stack traces to source files and lines. The line table is read on first use (see `writeLineTable` in compile.mjs). */
function mapStackTraces(filename) {
  let table;
  const sourceOf = (line) => {
    table ??= {
      lines: new Int32Array(new Uint8Array(readFileSync(`${filename}.lines`)).buffer),
      sources: JSON.parse(readFileSync(`${filename}.sources`, 'utf8')),
    };
    const source = table.sources[table.lines[2 * (line - 1)]];
    return source && `${source}:${table.lines[2 * line - 1]}`;
  };
  const formatCallSite = (site) => {
    const [file, line, column] = [site.getFileName(), site.getLineNumber(), site.getColumnNumber()];
    if (file === filename) return `${site}`.replace(`${file}:${line}:${column}`, (location) => sourceOf(line) ?? location);
    // A program that a container loads has a normal source map.
    const { originalSource, originalLine } = (file && findSourceMap(file)?.findEntry(line - 1, column - 1)) || {};
    return originalSource ? `${site}`.replace(`${file}:${line}:${column}`, () => `${originalSource}:${originalLine + 1}`) : `${site}`;
  };
  Error.prepareStackTrace = (error, sites) => [textOf(error), ...sites.map((site) => `    at ${formatCallSite(site)}`)].join('\n');
}

function textOf(error) {
  try {
    return `${error}`;
  } catch {
    return 'an error without a message';
  }
}
