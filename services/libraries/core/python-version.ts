/** The Python that a project asks for in `.python-version` and `pyproject.toml`, and whether an interpreter fits. */
import { LibraryError, type PythonRange } from '../contract.ts';
import type { ProjectReader } from './project.ts';
import { readPyproject, type Table, tableAt } from './pyproject.ts';

export const VERSION_FILE = '.python-version';

export interface WantedPython {
  /** Where the project says what, such as `Python 3.12 (.python-version)`. */
  description: string;
  /** Lists of PEP 440 clauses. An interpreter must meet all clauses of one list. */
  ranges: string[][];
  pin?: Pin;
}

interface Pin {
  /** As uv takes it. */
  request: string;
  implementation: string | undefined;
  release: string;
  isFreeThreaded: boolean;
}

export interface PythonBuild {
  /** Such as `3.11.7`. */
  release: string;
  implementation?: string;
  isFreeThreaded?: boolean;
}

const PIN = /^(?:python|(cpython|pypy|graalpy))?[-@]?(3(?:\.\d+){0,2})((?:a|b|rc)\d+)?(t|\+freethreaded)?(?:-[\w-]+)?$/i;
const CLAUSE = /(===?|[!~<>]=|[<>=^~])?\s*v?(\d+(?:\.\d+){0,2})(\.[*x])?(?:\.?(?:a|b|rc|dev)\d*)?/g;
/** More patch releases than any minor version has had. */
const PATCHES = Array.from({ length: 50 }, (_, patch) => patch);

/** Undefined if any Python will do. As uv does, it ignores a `.python-version` that names no version, such as an environment of pyenv. */
export function wantedPython(
  project: ProjectReader,
  pyproject: Table,
  members: readonly string[] = [],
  ofLibraries?: PythonRange,
): WantedPython | undefined {
  const lines = project.kindOf(VERSION_FILE) === 'file' ? project.read(VERSION_FILE).split('\n') : [];
  const written = lines.map((line) => line.replace(/#.*/, '').trim()).find(Boolean) ?? '';
  const pin = parsePin(written);
  const declared = [
    [/^[<>=~!]/.test(written) ? written : undefined, VERSION_FILE],
    [tableAt(pyproject, 'project')['requires-python'], 'requires-python in pyproject.toml'],
    [tableAt(pyproject, 'tool.poetry.dependencies').python, "Poetry's dependencies in pyproject.toml"],
    ...members.map((member) => [
      tableAt(readPyproject(project, `${member}/pyproject.toml`), 'project')['requires-python'],
      `requires-python of ${member}`,
    ]),
    [ofLibraries?.range, ofLibraries?.source],
  ].filter((each): each is [string, string] => typeof each[0] === 'string' && /\d/.test(each[0]));
  if (!pin && declared.length === 0) return undefined;

  let ranges: string[][] = [pin ? clausesOf(pin.release) : []];
  for (const [text] of declared) ranges = ranges.flatMap((range) => text.split(/\|\|?/).map((each) => [...range, ...clausesOf(each)]));
  const named = [...(pin ? [[written, VERSION_FILE]] : []), ...declared].map(([version, source]) => `${version} (${source})`);
  const wanted = { description: `Python ${named.join(' and ')}`, ranges, ...(pin ? { pin } : {}) };
  if (pin?.release.includes('.') && !allowsMinor(wanted, Number(pin.release.split('.')[1])))
    throw new LibraryError('InstallFailed', `the project requires ${wanted.description}, which contradict each other`);
  return wanted;
}

export function fits(wanted: WantedPython, { release, implementation, isFreeThreaded = false }: PythonBuild): boolean {
  const { pin } = wanted;
  if (pin && (pin.isFreeThreaded !== isFreeThreaded || (pin.implementation ?? implementation) !== implementation)) return false;
  return allows(wanted, release);
}

/** Whether any release of Python 3.`minor` is allowed. */
export const allowsMinor = (wanted: WantedPython, minor: number): boolean => PATCHES.some((patch) => allows(wanted, `3.${minor}.${patch}`));

/** The arguments of `uv python install`, any of which gives a Python that fits. */
export function downloadRequests({ pin, ranges }: WantedPython): string[] {
  return pin?.release.includes('.') ? [pin.request] : ranges.map((range) => range.join(','));
}

const allows = ({ ranges }: WantedPython, release: string): boolean =>
  ranges.some((range) => range.every((clause) => meets(numbersOf(release), clause)));

function parsePin(written: string): Pin | undefined {
  const [, name, release, prerelease = '', threads] = PIN.exec(written) ?? [];
  if (release === undefined) return undefined;
  const implementation = name?.toLowerCase();
  const request = `${implementation ? `${implementation}@` : ''}${release}${prerelease}${threads ? 't' : ''}`;
  return { request, implementation, release, isFreeThreaded: threads !== undefined };
}

/** Converts a specifier of PEP 440 or a constraint of Poetry to comparisons. A bare `3.12` means any of its releases. */
function clausesOf(text: string): string[] {
  return [...text.matchAll(CLAUSE)].flatMap(([, operator, version, wildcard]) => {
    const numbers = numbersOf(version!);
    const fixed = { '^': 1, '~': 2, '~=': Math.max(1, numbers.length - 1) }[operator ?? ''];
    if (fixed) return [`>=${version}`, `==${numbers.slice(0, fixed).join('.')}.*`];
    if (operator === undefined) return [`==${version}${numbers.length < 3 ? '.*' : ''}`];
    return [/^[<>]/.test(operator) ? `${operator}${version}` : `${operator === '!=' ? '!=' : '=='}${version}${wildcard ? '.*' : ''}`];
  });
}

function meets(release: readonly number[], clause: string): boolean {
  const [, operator, version, wildcard] = /^(\D+)([\d.]+?)(\.\*)?$/.exec(clause)!;
  const numbers = numbersOf(version!);
  const compared = wildcard ? release.slice(0, numbers.length) : release;
  const order = compared.map((number, index) => number - (numbers[index] ?? 0)).find(Boolean) ?? 0;
  return operator === '!=' ? order !== 0 : operator!.includes(order < 0 ? '<' : order > 0 ? '>' : '=');
}

const numbersOf = (version: string): number[] => version.split('.').map(Number);
