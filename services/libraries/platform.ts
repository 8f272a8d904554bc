/** Finds the Python or Node.js that a node's programs get. Libraries with native code work only on the platform that they were installed for. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { type Language, LibraryError } from './contract.ts';

export interface Platform {
  /** The interpreter's version, and the operating system, CPU and C library. */
  name: string;
  executable: string;
  /** Such as `3.11` for Python and `20` for Node.js. */
  version: string;
}

const PYTHON_PROBE = `import json, os, platform, sys, sysconfig
libc = ''.join(platform.libc_ver()) or platform.mac_ver()[0].split('.')[0]
name = ' '.join([sysconfig.get_config_var('SOABI') or sys.implementation.cache_tag, sys.platform, platform.machine(), libc])
executable = os.path.realpath(getattr(sys, '_base_executable', sys.executable))
print(json.dumps({'name': name, 'executable': executable, 'version': '%d.%d' % sys.version_info[:2]}))`;

const NODE_PROBE = `const version = process.versions.node.split('.')[0];
const libc = process.report.getReport().header.glibcVersionRuntime;
JSON.stringify({ name: [version, process.platform, process.arch, libc].join(' '), executable: process.execPath, version })`;

const PROBES = { python: ['python3', '-I', '-c', PYTHON_PROBE], node: ['node', '-p', NODE_PROBE] } as const;
const PROBE_MS_MAX = 60_000;

/** Asks as the user `uid`, who may be unable to reach some directories of the PATH. */
export async function probePlatform(language: Language, env: Record<string, string>, uid: number | undefined): Promise<Platform> {
  const [program, ...args] = PROBES[language];
  try {
    const { stdout } = await promisify(execFile)(program, args, { env, cwd: '/', uid, gid: uid, timeout: PROBE_MS_MAX });
    return JSON.parse(stdout);
  } catch (error) {
    const { code, stderr } = error as { code?: unknown; stderr?: string };
    const problem = code === 'ENOENT' || code === 'EACCES' ? 'is not installed' : `does not work: ${stderr?.trim() || code}`;
    throw new LibraryError('InstallFailed', `the libraries need ${program}, which on this node ${problem}`, { cause: error });
  }
}
