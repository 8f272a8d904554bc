#!/usr/bin/env node
/** The `feitian` command: runs infra/cli/main.ts, compiled (see compile.mjs), or through tsx if no directory for the compiled program is writable. */
import module from 'node:module';
import { dirname } from 'node:path';
import { pathToFileURL } from 'node:url';
import { compiledMain, isInstalled } from './compile.mjs';

module.enableCompileCache?.(); // Node 22 and later

// Temporal's bundler reads `fs.F_OK`. On Node 24 that causes a deprecation warning, which no user can act on.
for (const print of process.listeners('warning'))
  process.off('warning', print).on('warning', (warning) => warning.code === 'DEP0176' || print(warning));

// The first start takes seconds. Say so, because people press Ctrl-C when nothing happens.
const onCompile = () => console.error('feitian: preparing the first start of this version …');
let main;
try {
  const compiled = await compiledMain(onCompile);
  main = pathToFileURL(compiled).href;
  // Containers that this process starts use the same build.
  process.env.FEITIAN_BUILD = dirname(compiled);
} catch (error) {
  if (!isInstalled('tsx')) {
    console.error(
      'feitian: the packages are not installed; install them with: npm ci\nFor all users: npm pack && npm install --global ./feitian-*.tgz',
    );
    process.exit(1);
  }
  // If compiling failed because of a mistake in the sources, tsx reports it with its line.
  if (process.env.FEITIAN_LOG_LEVEL === 'debug') console.error(error);
  process.setSourceMapsEnabled(true);
  const { register } = await import('tsx/esm/api');
  register();
  main = new URL('../cli/main.ts', import.meta.url).href;
}
await import(main);
