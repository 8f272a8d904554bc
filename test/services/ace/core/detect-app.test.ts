import { describe, expect, test } from 'vitest';
import { detectApp } from '../../../../services/ace/core/detect-app.ts';

const PIP = 'python3 .ace/install-python.py install .ace/python';
const SERVER = 'sh .ace/add-missing.sh';
const FLASK = 'from flask import Flask\n\napp = Flask(__name__)\n';
const FASTAPI = 'from fastapi import FastAPI\n\napp = FastAPI()\n';

const packageJson = (more: object): string => JSON.stringify({ name: 'shop', ...more });
const planOf = (texts: Record<string, string>, ...others: string[]) => {
  const detected = detectApp({ paths: [...Object.keys(texts), ...others], texts });
  if (!detected.ok) throw new Error(detected.problem);
  return detected.plan;
};

describe('an app is known by the files that its framework writes', () => {
  test('Express: installs without development packages, starts with npm', () => {
    const plan = planOf({ 'package.json': packageJson({ scripts: { start: 'node ./bin/www' } }) }, 'app.js');
    expect(plan).toEqual({
      runtime: 'node',
      title: 'Node.js',
      name: 'shop',
      build: ['npm install --omit=dev'],
      start: 'npm start',
      others: {},
      notes: [],
    });
  });

  test('Next.js: builds with development packages, and removes them', () => {
    const plan = planOf({ 'package.json': packageJson({ scripts: { build: 'next build', start: 'next start' } }) }, 'package-lock.json');
    expect(plan.build).toEqual(['npm ci --include=dev', 'npm run build', 'npm prune --omit=dev']);
  });

  test('Nuxt has no start script, but always builds the same file', () => {
    const plan = planOf({ 'package.json': packageJson({ scripts: { build: 'nuxt build' }, dependencies: { nuxt: '^4' } }) });
    expect(plan.start).toBe('node .output/server/index.mjs');
  });

  test('Django: its requirements are installed, even if nothing names them', () => {
    const manage = "os.environ.setdefault('DJANGO_SETTINGS_MODULE', 'mysite.settings')";
    const plan = planOf({ 'manage.py': manage }, 'mysite/settings.py', 'mysite/wsgi.py');
    expect(plan).toEqual({
      runtime: 'python',
      title: 'Django',
      build: [`${SERVER} django gunicorn`],
      start: 'gunicorn --preload mysite.wsgi',
      others: {},
      notes: [],
    });
  });

  test('Flask', () => {
    const plan = planOf({ 'app.py': FLASK, 'requirements.txt': 'Flask==3.0\r\n' });
    expect(plan).toMatchObject({
      title: 'Flask',
      build: [`${PIP} -r requirements.txt`, `${SERVER} flask gunicorn`],
      start: 'gunicorn --preload app:app',
    });
  });

  test('Flask with a factory in a package', () => {
    const plan = planOf({ 'flaskr/__init__.py': 'def create_app():\n    app = Flask(__name__)\n', 'requirements.txt': 'flask\ngunicorn' });
    expect(plan.start).toBe("gunicorn --preload 'flaskr:create_app()'");
  });

  test('FastAPI with a pyproject.toml', () => {
    const project = '[project]\nname = "api"\ndependencies = [\n  "fastapi[standard]>=0.115",\n  "uvicorn",\n]\n';
    const plan = planOf({ 'app/main.py': FASTAPI, 'app/__init__.py': '', 'pyproject.toml': project });
    expect(plan.start).toBe('uvicorn app.main:app --host 0.0.0.0 --port $PORT');
    expect(plan.build).toEqual([
      'python3 .ace/install-python.py dependencies > "$TMPDIR/requirements.txt"',
      `${PIP} -r "$TMPDIR/requirements.txt"`,
      `${SERVER} fastapi uvicorn`,
    ]);
  });

  test('a Python app with a package.json for its style sheets', () => {
    const plan = planOf({
      'package.json': packageJson({ scripts: { build: 'tailwindcss' } }),
      'app.py': FLASK,
      'requirements.txt': 'flask',
    });
    expect(plan).toMatchObject({ runtime: 'python', start: 'gunicorn --preload app:app' });
    expect(plan.build).toHaveLength(5);
  });
});

describe('the start command', () => {
  const start = { 'package.json': packageJson({ main: './server.js', scripts: { start: 'node x' } }) };
  const main = { 'package.json': packageJson({ main: './server.js' }) };

  test('is that of the Procfile first, with whatever ends of lines', () => {
    expect(planOf({ ...start, Procfile: 'worker: node w.js\r\nweb: node server.js --port $PORT \r\n' }).start).toBe(
      'node server.js --port $PORT',
    );
    expect(planOf({ ...start, Procfile: 'worker: node w.js\n' }).start).toBe('npm start');
  });

  test('stands beside the other processes of the Procfile, whatever Windows has made of its name', () => {
    const plan = planOf({ ...start, 'procfile.txt': 'release: npm run migrate\r\nweb: node a.js\r\nmail_worker: node b.js # mails\r\n' });
    expect(plan).toMatchObject({ start: 'node a.js', release: 'npm run migrate', others: { 'mail-worker': 'node b.js # mails' } });
  });

  test('of a Dockerfile is used if the app has no other', () => {
    const dockerfile = 'FROM node:20 AS build\nCMD ["old"]\nFROM node:20\nCMD ["node", "my server.js", \\\n  "--all"]\n';
    expect(planOf({ ...start, Dockerfile: dockerfile }).start).toBe('npm start');
    expect(planOf({ ...main, Dockerfile: dockerfile }, 'server.js').start).toBe("node 'my server.js' --all");
    expect(planOf({ Dockerfile: 'FROM x\nENTRYPOINT ["run"]\nCMD ["it\'s"]' }).start).toBe("run 'it'\\''s'");
    expect(planOf({ Dockerfile: 'FROM x\ncmd exec run $PORT' }).start).toBe('exec run $PORT');
  });

  test('is the main file at last', () => {
    expect(planOf(main, 'server.js').start).toBe('node server.js');
    expect(planOf({ 'requirements.txt': 'bottle' }, 'main.py').start).toBe('python3 main.py');
  });

  test('that nothing names is asked for', () => {
    const problem = (texts: Record<string, string>): unknown => detectApp({ paths: Object.keys(texts), texts });
    expect(problem({})).toMatchObject({ ok: false, problem: 'there are no files to send' });
    expect(problem({ 'package.json': '{}' })).toMatchObject({ problem: expect.stringContaining('no script "start"') });
    expect(problem({ 'requirements.txt': '' })).toMatchObject({ problem: expect.stringContaining('add a Procfile') });
    expect(problem({ 'package.json': '{' })).toMatchObject({ problem: expect.stringContaining('package.json is not JSON') });
    expect(problem({ Procfile: 'worker: node x' })).toMatchObject({ problem: expect.stringContaining('has no line "web: …"') });
    expect(problem({ Procfile: 'web node x' })).toMatchObject({ problem: expect.stringContaining('Procfile, line 1, `web node x`: ') });
  });
});
