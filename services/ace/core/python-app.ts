import { pythonPackages } from '../../libraries/core/python-packages.ts';
import { APP_DIRECTORY } from '../contract.ts';
import { type AppSource, PYTHON_ENTRIES } from './app-source.ts';
import { shellLine } from './dockerfile.ts';
import { wantedPython } from './runtime-version.ts';

/** How a Python app is built and started, as detected from its files. */
export interface PythonApp {
  framework?: 'Django' | 'Flask' | 'FastAPI';
  build: string[];
  notes: string[];
  start?: string;
}

/** Without `--preload`, gunicorn accepts connections, and so counts as healthy, before the app is loaded. */
const GUNICORN = 'gunicorn --preload';

/** Matches the creation of the application object: `NAME = Flask(…)` or `FastAPI(…)`, also with a type annotation or as `flask.Flask(…)`. */
const APP_OBJECT = /^([A-Za-z_]\w*)[ \t]*(?::[^=\n]+)?=[ \t]*(?:\w+\.)?(Flask|FastAPI)\(/m;
const FACTORY = /^def (create_app|make_app)\(/m;

export function pythonApp(source: AppSource): PythonApp | undefined {
  const { paths, texts } = source;
  const found = (texts['manage.py']?.includes('DJANGO_SETTINGS_MODULE') && djangoApp(paths)) || findAppObject(texts);
  const packages = pythonPackages(source, { directory: APP_DIRECTORY });
  if (packages.build.length === 0 && !found) return undefined;

  const wanted = wantedPython(source);
  const [first] = ['main.py', 'app.py', 'server.py'].filter((path) => paths.includes(path));
  const start = found?.start ?? (first && `python3 ${first}`);
  return {
    ...(found ? { framework: found.framework } : {}),
    build: [
      ...(wanted ? [`python3 .ace/python-version.py ${shellLine([wanted.version, wanted.file])}`] : []),
      ...packages.build,
      ...(found ? [`sh .ace/add-missing.sh ${found.needs.join(' ')}`] : []),
    ],
    notes: packages.notes,
    ...(start ? { start } : {}),
  };
}

interface DetectedFramework {
  framework: NonNullable<PythonApp['framework']>;
  start: string;
  /** The framework and its server. They are installed even if the requirements omit them. */
  needs: string[];
}

function djangoApp(paths: readonly string[]): DetectedFramework | undefined {
  const wsgi = paths.find((path) => /^(?:\w+\/)+wsgi\.py$/.test(path));
  return wsgi ? { framework: 'Django', start: `${GUNICORN} ${moduleOf(wsgi)}`, needs: ['django', 'gunicorn'] } : undefined;
}

/** Finds the first file that creates the application object, preferring shallow paths and then conventional names. */
function findAppObject(texts: AppSource['texts']): DetectedFramework | undefined {
  const rank = (path: string): number => path.split('/').length * 100 + PYTHON_ENTRIES.indexOf(/(\w+)\.py$/.exec(path)![1]!);
  const files = Object.keys(texts)
    .filter((path) => path.endsWith('.py') && path !== 'manage.py')
    .sort((a, b) => rank(a) - rank(b));
  for (const path of files) {
    const text = texts[path]!;
    const [, name, framework] = APP_OBJECT.exec(text) ?? [];
    const [, factory] = FACTORY.exec(text) ?? [];
    const module = moduleOf(path);
    if (framework === 'FastAPI')
      return { framework, start: `uvicorn ${module}:${name} --host 0.0.0.0 --port $PORT`, needs: ['fastapi', 'uvicorn'] };
    const needs = ['flask', 'gunicorn'];
    if (framework === 'Flask') return { framework, start: `${GUNICORN} ${module}:${name}`, needs };
    if (factory && /\bFlask\(/.test(text)) return { framework: 'Flask', start: `${GUNICORN} '${module}:${factory}()'`, needs };
  }
  return undefined;
}

const moduleOf = (path: string): string => path.replace(/(?:\/__init__)?\.py$/, '').replaceAll('/', '.');
