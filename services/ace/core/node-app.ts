import { nodePackages } from '../../libraries/core/node-packages.ts';
import { objectOf } from '../../libraries/core/object-of.ts';
import { APP_DIRECTORY } from '../contract.ts';
import type { AppSource } from './app-source.ts';
import { shellLine } from './dockerfile.ts';
import { wantedNode } from './runtime-version.ts';

/** How a Node.js app is built and started, as detected from its package.json. */
export interface NodeApp {
  name?: string;
  build: string[];
  notes: string[];
  /** `npm start`, if package.json has that script. */
  start?: string;
  /** Start command of last resort. */
  fallback?: string;
}

/** Undefined if the app has no `package.json`. @throws if that file is not valid JSON */
export function nodeApp(source: AppSource): NodeApp | undefined {
  const { paths, texts } = source;
  const text = texts['package.json'];
  if (text === undefined) return undefined;
  const document = parsePackage(text);
  const { name, main, scripts, dependencies, devDependencies } = document;
  const needs = (wanted: string): boolean => [dependencies, devDependencies].some((list) => objectOf(list)[wanted] !== undefined);

  const wanted = wantedNode(source, document);
  const { build, notes } = nodePackages(source, document, { directory: APP_DIRECTORY });
  const files = [...(typeof main === 'string' ? [main.replace(/^\.\//, '')] : []), 'server.js', 'index.js', 'app.js'];
  const file = needs('nuxt') ? '.output/server/index.mjs' : files.find((each) => /^[\w./-]+$/.test(each) && paths.includes(each));
  return {
    ...(typeof name === 'string' ? { name } : {}),
    build: [...(wanted ? [`node .ace/node-version.cjs ${shellLine([wanted.version, wanted.file])}`] : []), ...build],
    notes,
    ...(typeof objectOf(scripts).start === 'string' ? { start: 'npm start' } : {}),
    ...(file ? { fallback: `node ${file}` } : {}),
  };
}

function parsePackage(text: string): Record<string, unknown> {
  try {
    return objectOf(JSON.parse(text));
  } catch (error) {
    throw new Error(`package.json is not JSON: ${(error as Error).message}`, { cause: error });
  }
}
