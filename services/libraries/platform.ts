/** Finds the Python or Node.js that a node's programs get. Libraries with native code work only on the platform that they were installed for. */

import { execFile } from 'node:child_process';
import { statSync } from 'node:fs';
import { promisify } from 'node:util';
import { tryOr } from '../base/errors.ts';
import { type Language, LibraryError } from './contract.ts';
import type { PythonBuild } from './core/python-version.ts';
import { runtimeText } from './runtime-text.ts';

export interface Platform extends PythonBuild {
  /** The interpreter's version, and the operating system, CPU and C library. */
  name: string;
  executable: string;
  /** Whether this is the `python3` or `node` of the PATH. */
  isDefault: boolean;
  /** Where a Python has its own packages, and where a virtual environment has them, relative to its root. */
  sites?: { own: string[]; relative: string };
}

/** Probes run as the user of the programs, who may be unable to reach some directories of the PATH. */
export interface ProbeUser {
  env: Record<string, string>;
  uid: number | undefined;
}

const NODE_PROBE = `const release = process.versions.node;
const libc = process.report.getReport().header.glibcVersionRuntime;
JSON.stringify({ name: [release.split('.')[0], process.platform, process.arch, libc].join(' '), executable: process.execPath, release })`;

const PROBES = {
  python: () => ['python3', '-E', '-c', runtimeText('probe-python.py')] as const,
  node: () => ['node', '-p', NODE_PROBE] as const,
};
const PROBE_MS_MAX = 60_000;
/** An older answer is renewed in the background, because a probe takes a tenth of a second or more. */
const FRESH_MS = 60_000;

interface Answer {
  /** An error if the program does not work. */
  result: Platform | LibraryError;
  /** Changes when the interpreter is replaced or removed. */
  stamp: number | undefined;
  probedAtMs: number;
}

export class Platforms {
  readonly #answers = new Map<string, Answer>();

  /** The node's `python3` or `node`. Errors: InstallFailed. */
  async ofNode(language: Language, user: ProbeUser): Promise<Platform> {
    const [program] = PROBES[language]();
    const result = await this.#resultOf(language, program, user);
    if (!(result instanceof LibraryError)) return result;
    this.#answers.delete(program);
    throw result;
  }

  /** Another Python. Undefined if it does not work, like the shim of a version manager for a version that is not selected. */
  async ofPython(executable: string, user: ProbeUser): Promise<Platform | undefined> {
    const result = await this.#resultOf('python', executable, user);
    return result instanceof LibraryError ? undefined : result;
  }

  async #resultOf(language: Language, program: string, user: ProbeUser): Promise<Answer['result']> {
    const known = this.#answers.get(program);
    if (!known || known.stamp !== stampOf(known.result)) {
      const result = await probe(language, program, user);
      this.#answers.set(program, { result, stamp: stampOf(result), probedAtMs: performance.now() });
      return result;
    }
    if (performance.now() - known.probedAtMs < FRESH_MS) return known.result;
    known.probedAtMs = performance.now();
    void probe(language, program, user).then((result) => {
      // The end of a container kills the processes of its user, so a failure here proves nothing.
      if (!(result instanceof LibraryError)) Object.assign(known, { result, stamp: stampOf(result) });
    });
    return known.result;
  }
}

const stampOf = (result: Answer['result']): number | undefined =>
  result instanceof LibraryError ? undefined : tryOr(() => statSync(result.executable).ctimeMs, undefined);

async function probe(language: Language, program: string, { env, uid }: ProbeUser): Promise<Platform | LibraryError> {
  const [usual, ...args] = PROBES[language]();
  try {
    const { stdout } = await promisify(execFile)(program, args, { env, cwd: '/', uid, gid: uid, timeout: PROBE_MS_MAX });
    return { ...JSON.parse(stdout), isDefault: program === usual };
  } catch (error) {
    const { code, stderr } = error as { code?: unknown; stderr?: string };
    const problem = code === 'ENOENT' || code === 'EACCES' ? 'is not installed' : `does not work: ${stderr?.trim() || code}`;
    return new LibraryError('InstallFailed', `the libraries need ${program}, which on this node ${problem}`, { cause: error });
  }
}
