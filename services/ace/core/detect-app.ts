/**
 * Detects an app's runtime, build steps and start command from its ordinary project files. No prompt or Feitian-specific file is needed.
 *
 * The start command is a shell command, as in a Procfile. The first match wins:
 *
 * 1. `web:` in the Procfile
 * 2. the script `start` of package.json
 * 3. the Django, Flask or FastAPI application that the Python files create
 * 4. ENTRYPOINT and CMD of the Dockerfile
 * 5. the file that package.json names as `main`, or a file with a conventional name such as server.js or main.py
 */
import { messageOf } from '../../base/errors.ts';
import { APP_ROLE, type Runtime } from '../contract.ts';
import type { AppSource } from './app-source.ts';
import { startInDockerfile } from './dockerfile.ts';
import { type NodeApp, nodeApp } from './node-app.ts';
import { PROCFILE_NAME, type Procfile, parseProcfile } from './procfile.ts';
import { pythonApp } from './python-app.ts';

export interface AppPlan {
  runtime: Runtime;
  /** Display name of the kind of app, such as `Django`. */
  title: string;
  /** The name in package.json. */
  name?: string;
  /** Shell commands that run in order in the app's directory. */
  build: string[];
  start: string;
  /** Commands of the processes that run beside the web server, by role. */
  others: Procfile['processes'];
  /** Command that runs once for each new version, before the version gets requests. */
  release?: string;
  /** Hints for the user, such as files that are ignored. */
  notes: string[];
}

export type Detected = { ok: true; plan: AppPlan } | { ok: false; problem: string };

export function detectApp(source: AppSource): Detected {
  const { Dockerfile: dockerfile } = source.texts;
  let procfile: Procfile;
  let node: NodeApp | undefined;
  try {
    procfile = readProcfile(source);
    node = nodeApp(source);
  } catch (error) {
    return { ok: false, problem: messageOf(error) };
  }
  const { [APP_ROLE]: web, ...others } = procfile.processes;
  const python = pythonApp(source);
  const start =
    web ??
    node?.start ??
    (python?.framework && python.start) ??
    (dockerfile === undefined ? undefined : startInDockerfile(dockerfile)) ??
    node?.fallback ??
    python?.start;
  if (start === undefined) {
    const problem = Object.keys(others).length > 0 ? NO_WEB_SERVER : whatIsMissing(source, node !== undefined);
    return { ok: false, problem };
  }

  // A Python app may have a package.json for its style sheets.
  const isPython = python !== undefined && !(node?.start && !python.framework);
  const runtime = isPython ? 'python' : node ? 'node' : 'other';
  const title = isPython ? (python.framework ?? 'Python') : node ? 'Node.js' : 'an app of its own kind';
  return {
    ok: true,
    plan: {
      runtime,
      title,
      ...(node?.name ? { name: node.name } : {}),
      build: [...(node?.build ?? []), ...(python?.build ?? [])],
      start,
      others,
      ...(procfile.release === undefined ? {} : { release: procfile.release }),
      notes: [...(node?.notes ?? []), ...(python?.notes ?? [])],
    },
  };
}

const NO_WEB_SERVER =
  'the Procfile has no line "web: …", and no other file says how the app answers requests. A program that gets none is a service: give it a dayu.json, and use feitian dayu pack';

function readProcfile({ texts }: AppSource): Procfile {
  const [path] = Object.keys(texts)
    .filter((each) => PROCFILE_NAME.test(each))
    .sort();
  if (path === undefined) return { processes: {} };
  try {
    return parseProcfile(texts[path]!);
  } catch (error) {
    throw new Error(`${path}, ${messageOf(error)}`, { cause: error });
  }
}

function whatIsMissing({ paths }: AppSource, isNode: boolean): string {
  if (paths.length === 0) return 'there are no files to send';
  if (isNode) return 'package.json has no script "start"; add one, or a Procfile with a line such as "web: node server.js"';
  return 'nothing says how to start it; add a Procfile with a line such as "web: python3 server.py"';
}
