/** Finds the Python or Node.js that programs get on a node or in an image. Libraries with native code work only on the platform that they were installed for. */

import { execFile } from 'node:child_process';
import { statSync } from 'node:fs';
import { promisify } from 'node:util';
import { z } from 'zod';
import { tryOr } from '../base/errors.ts';
import { shellWords } from '../base/shell-words.ts';
import { type InstallerImage, type Language, LibraryError } from './contract.ts';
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
  /** A Python's `sys.prefix`. */
  prefix?: string;
  /** The metadata directories of its own pyarrow and NumPy, such as `numpy-1.26.4.dist-info`. */
  arrowPackages?: string[];
}

/** A job can control the interpreter, and Tubo writes files as root whose paths have `release` and `relative`. */
const answerSchema = z.looseObject({
  name: z.string(),
  executable: z.string(),
  release: z.string().regex(/^[\w.-]+$/),
  sites: z.object({ own: z.array(z.string()), relative: z.string().regex(/^lib\/\w[\w.]*\/site-packages$/) }).optional(),
});
const parseAnswer = (json: string, isDefault: boolean): Platform => ({ ...answerSchema.parse(JSON.parse(json)), isDefault });

/** Probes run as the user of the programs, who may be unable to reach some directories of the PATH. */
export interface ProbeUser {
  env: Record<string, string>;
  uid: number | undefined;
  image?: InstallerImage | undefined;
}

const NODE_PROBE = `const release = process.versions.node;
const libc = process.report.getReport().header.glibcVersionRuntime;
JSON.stringify({ name: [release.split('.')[0], process.platform, process.arch, libc].join(' '), executable: process.execPath, release })`;

const PROBES = {
  python: () => ['python3', '-E', '-c', runtimeText('probe-python.py')] as const,
  node: () => ['node', '-p', NODE_PROBE] as const,
};
const PROBE_MS_MAX = 60_000;
const PROBE_OUTPUT_MAX = 16 * 1024;
const IMAGES_MAX = 200;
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
  /** By language and image, the oldest first. An image never changes. */
  readonly #ofImages = new Map<string, Platform>();

  /** The `python3` or `node` of the PATH. Errors: InstallFailed. */
  async ofNode(language: Language, user: ProbeUser): Promise<Platform> {
    if (user.image) return this.#ofImage(language, user.image);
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

  async #ofImage(language: Language, image: InstallerImage): Promise<Platform> {
    const key = `${language} ${image.id}`;
    const platform = this.#ofImages.get(key) ?? (await probeImage(language, image));
    this.#ofImages.set(key, platform);
    if (this.#ofImages.size > IMAGES_MAX) this.#ofImages.delete(this.#ofImages.keys().next().value!);
    return platform;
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

/** The platform's name has the image, because a library may be built against any of its files. */
async function probeImage(language: Language, image: InstallerImage): Promise<Platform> {
  const command = PROBES[language]();
  let output = '';
  const failure = await image.probe(shellWords(command), (bytes) => {
    output = (output + bytes).slice(-PROBE_OUTPUT_MAX);
  });
  const last = output.trim().split('\n').at(-1)!;
  const platform = tryOr(() => parseAnswer(last, true), undefined);
  if (platform) return { ...platform, name: `${platform.name} ${image.id}` };
  const problem = last.slice(0, 300) || failure;
  throw new LibraryError('InstallFailed', `the libraries need ${command[0]}, which does not work in the image (${problem}); add it there`);
}

async function probe(language: Language, program: string, { env, uid }: ProbeUser): Promise<Platform | LibraryError> {
  const [usual, ...args] = PROBES[language]();
  try {
    const { stdout } = await promisify(execFile)(program, args, { env, cwd: '/', uid, gid: uid, timeout: PROBE_MS_MAX });
    return parseAnswer(stdout, program === usual);
  } catch (error) {
    const { code, stderr } = error as { code?: unknown; stderr?: string };
    const problem = code === 'ENOENT' || code === 'EACCES' ? 'is not installed' : `does not work: ${stderr?.trim() || code}`;
    return new LibraryError('InstallFailed', `the libraries need ${program}, which on this node ${problem}`, { cause: error });
  }
}
