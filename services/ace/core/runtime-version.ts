/** The Node.js or Python version that an app asks for. If the node has another, the build tries to fetch it; see `runtime/`. */

import { objectOf } from '../../libraries/core/object-of.ts';
import type { AppSource } from './app-source.ts';

export interface WantedVersion {
  /** In npm or nvm syntax for Node.js, in pip syntax for Python. */
  version: string;
  /** The file that specifies the version. */
  file: string;
}

/** A version that developers pin for their own computers takes precedence over the range that the package supports. */
export function wantedNode({ texts }: AppSource, document: Record<string, unknown>): WantedVersion | undefined {
  return firstOf([
    ['.nvmrc', firstLine(texts['.nvmrc'])],
    ['.node-version', firstLine(texts['.node-version'])],
    ['.tool-versions', toolVersion(texts, 'nodejs')],
    ['package.json', objectOf(document.volta).node],
    ['package.json', objectOf(document.engines).node],
  ]);
}

export function wantedPython({ texts }: AppSource): WantedVersion | undefined {
  const { 'pyproject.toml': project = '', Pipfile: pipfile = '' } = texts;
  return firstOf([
    ['runtime.txt', specifierOf(firstLine(texts['runtime.txt']))],
    ['.python-version', specifierOf(firstLine(texts['.python-version']))],
    ['.tool-versions', specifierOf(toolVersion(texts, 'python'))],
    ['Pipfile', specifierOf(/^python_(?:full_)?version *= *["']([^"']+)/m.exec(pipfile)?.[1])],
    ['pyproject.toml', /^requires-python *= *["']([^"']+)/m.exec(project)?.[1]],
  ]);
}

function firstOf(named: readonly (readonly [string, unknown])[]): WantedVersion | undefined {
  const [file, version] = named.find(([, each]) => typeof each === 'string' && each.trim() !== '') ?? [];
  return file === undefined ? undefined : { file, version: String(version).trim() };
}

const firstLine = (text = ''): string | undefined =>
  text
    .split(/\r\n?|\n/)
    .map((line) => line.replace(/#.*/, '').trim())
    .find((line) => line !== '');

const toolVersion = (texts: AppSource['texts'], tool: string): string | undefined =>
  new RegExp(`^${tool}[ \\t]+(\\S+)`, 'm').exec(texts['.tool-versions'] ?? '')?.[1];

/** Converts `python-3.12` or `3.12.1` to a pip specifier. Undefined for other names, such as those of virtual environments. */
function specifierOf(written = ''): string | undefined {
  const [, version, patch] = /^(?:c?python-?)?(3\.\d+(\.\d+)?)$/i.exec(written) ?? [];
  return version && `==${version}${patch ? '' : '.*'}`;
}
