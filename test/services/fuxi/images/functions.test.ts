/** Functions and libraries in images, on a node with a sandbox. */
import { execSync } from 'node:child_process';
import { chmodSync, existsSync, mkdtempSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import type { BatchRequest } from '../../../../services/fuxi/batch-contract.ts';
import type { EncodedProgram } from '../../../../services/fuxi/core/document/encoding.ts';
import { archiveOf } from '../../../helpers/archive-of.ts';
import { startRegistry, type TestRegistry } from '../../../helpers/image-registry.ts';
import { lacks, lacksRoot } from '../../../helpers/requirements.ts';
import { IMAGE_PREFIX, nodeLayer, pythonLayer, shellLayer } from '../../../helpers/runtime-layers.ts';
import { type Files, tgzOf, wheel, writeFiles } from '../../libraries/tiny-packages.ts';
import { type NodeUnderTest, okay, startNodeUnderTest } from '../runner/node-under-test.ts';

const PYTHON = {
  program: { function: 'main.py#run', language: 'python' },
  libraries: { files: true, language: 'python', needsArrow: true },
} as const;
const TYPESCRIPT = { program: { function: 'main.ts#run', language: 'typescript' }, libraries: { files: true, language: 'node' } } as const;
const ENV = [`PATH=${IMAGE_PREFIX}/bin`, 'PYTHONPATH=/modules', 'GREETING=hello'];

describe.skipIf(lacksRoot() || lacks('docker-registry') || lacks("Debian's Python", existsSync('/usr/bin/python3')))(
  'in an image',
  { timeout: 600_000 },
  () => {
    let registry: TestRegistry;
    let node: NodeUnderTest;
    let wheels: string;
    let python: Buffer[];
    const digests: Record<string, string> = {};

    async function push(name: string, layers: Buffer[]): Promise<void> {
      digests[name] = (await registry.push(`${name}:1`, { layers: [shellLayer(), ...layers], env: ENV })).digest;
    }

    beforeAll(async () => {
      wheels = mkdtempSync('/var/tmp/feitian-test-wheels-');
      chmodSync(wheels, 0o755);
      writeFiles(wheels, wheel('tiny', '1.0'));
      [registry, node] = await Promise.all([startRegistry(), startNodeUnderTest({ useSandbox: true, nodes: [{ id: 'n1', rack: 'r1' }] })]);
      const own = archiveOf({ path: `${IMAGE_PREFIX}/lib/python3/dist-packages/in_site.py` }, { path: 'modules/on_path.py' });
      python = [pythonLayer(), own];
      await Promise.all([push('python', python), push('bare', [])]);
    }, 600_000);
    afterAll(async () => {
      vi.unstubAllEnvs();
      await Promise.all([node?.stop(), registry?.stop()]);
      rmSync(wheels, { recursive: true });
    }, 120_000);

    async function run(image: string, task: Pick<BatchRequest, 'libraries'> & { program: EncodedProgram }, files: Files): Promise<unknown> {
      const job = await node.job();
      const directory = await job.directory('a');
      await node.pangu.writeFile(`${directory}/package.tgz`, tgzOf(files));
      const output = { kind: 'files', directory, ...('function' in task.program && { format: 'json' as const }) } as const;
      const request = job.request({ task: 'a', ...task, package: `${directory}/package.tgz`, output, memoryMiB: 1_024 });
      const pinned = { image: `${registry.host}/${image}:1`, imageDigest: digests[image]! };
      okay(await node.tubo.runBatch({ ...task, ...request, ...pinned }, { signal: new AbortController().signal, heartbeat() {} }));
      return JSON.parse(String(await node.pangu.readFile(`${directory}/00000.1`)));
    }

    test("a Python function has the image's interpreter and packages, and gets pyarrow only if that is missing", async () => {
      const source = `import os, sys, in_site, on_path, pyarrow
def run(): return [{'prefix': sys.prefix, 'greeting': os.environ['GREETING'], 'arrow': pyarrow.__path__[0]}]`;
      const row = (await run('python', PYTHON, { 'main.py': source })) as { arrow: string };
      expect(row).toEqual({ prefix: IMAGE_PREFIX, greeting: 'hello', arrow: expect.stringContaining(join(node.dataDir, 'libraries')) });

      const site = `${IMAGE_PREFIX}/lib/python3/dist-packages`;
      // The node is still adding bytecode, and removing the installer's hard links. tar takes the latter for a change, and exits with 1.
      const pack = `find . -regex '.*/\\(__pycache__\\|include\\|tests\\)' -prune -o -type f -print | tar c -T - --transform=s,^,${site}/, || [ $? = 1 ]`;
      await push('arrow', [...python, execSync(pack, { cwd: dirname(row.arrow), maxBuffer: 2 ** 30 })]);
      expect(await run('arrow', PYTHON, { 'main.py': source })).toMatchObject({ arrow: `${site}/pyarrow` });
    });

    test("requirements are installed with the node's settings, which may name its files", async () => {
      vi.stubEnv('PIP_FIND_LINKS', wheels);
      vi.stubEnv('PIP_NO_INDEX', '1');
      const task = {
        program: { command: ['sh', '-c', 'python3 -c "import tiny, in_site, on_path" && tiny'] },
        libraries: { files: true } as const,
      };
      expect(await run('python', task, { 'requirements.txt': 'tiny' })).toBe(1);
    });

    test("a TypeScript function has the image's Node.js, and its own libraries", async () => {
      await push('node', [nodeLayer()]);
      const scripts = { postinstall: 'node -p "JSON.stringify(process.execPath)" > built.json' };
      const row = await run('node', TYPESCRIPT, {
        'package.json': JSON.stringify({ dependencies: { tiny: 'file:tiny.tgz' } }),
        'tiny.tgz': tgzOf({ 'package/package.json': JSON.stringify({ name: 'tiny', version: '1.0.0', main: 'built.json', scripts }) }),
        'main.ts':
          "import builtBy from 'tiny'; enum Kind { A = 7 }; export const run = () => ({ builtBy, node: process.execPath, kind: Kind.A });",
      });
      expect(row).toEqual({ builtBy: `${IMAGE_PREFIX}/bin/node`, node: `${IMAGE_PREFIX}/bin/node`, kind: 7 });
    });

    test('a missing or unfitting interpreter is refused with advice', async () => {
      await expect(run('bare', PYTHON, { 'main.py': '' })).rejects.toThrow(/needs python3.*add it to the image/);
      await expect(run('bare', TYPESCRIPT, { 'main.ts': '' })).rejects.toThrow(/needs node.*add it to the image/);
      await expect(run('python', PYTHON, { 'main.py': '', '.python-version': '3.99' })).rejects.toThrow(
        /its image has 3.*use another image/,
      );
    });

    test("the interpreter's answer can't name a path outside the virtual environment", async () => {
      const answer = JSON.stringify({ name: 'a', executable: 'a', release: '3.12.0', sites: { own: [], relative: '../..' } });
      await push('odd', [archiveOf({ path: `${IMAGE_PREFIX}/bin/python3`, mode: 0o755, content: `#!/bin/sh\necho '${answer}'` })]);
      await expect(run('odd', PYTHON, { 'main.py': '' })).rejects.toThrow('does not work in the image');
    });
  },
);
