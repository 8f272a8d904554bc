/** The standard streams, the TMPDIR and the fixed paths of programs. */

import { existsSync, lstatSync, mkdirSync } from 'node:fs';
import { mkdtemp, readFile, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { text } from 'node:stream/consumers';
import { create } from 'tar';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { EncodedProgram } from '../../../../services/fuxi/core/document/encoding.ts';
import { ForkServer } from '../../../../services/fuxi/runner/command/fork-server.ts';
import { removeLeftovers } from '../../../../services/fuxi/tubo/leftovers.ts';
import { createShortTmp } from '../../../../services/fuxi/tubo/short-tmp.ts';
import { tuboService } from '../../../../services/fuxi/tubo-contract.ts';
import { lacksRoot } from '../../../helpers/requirements.ts';
import { sh } from '../../../helpers/short-jobs.ts';
import { type BatchSpec, failureOf, type NodeUnderTest, okay, startNodeUnderTest } from './node-under-test.ts';

const PROBE = `import fs from 'node:fs';
import { once } from 'node:events';
import { createServer } from 'node:net';
export async function probe() {
  const tmp = process.env.TMPDIR, socket = tmp + '/' + 's'.repeat(70);
  const server = createServer().listen(socket);
  await once(server, 'listening');
  const facts = { tmp, hasSocket: fs.existsSync(socket), mode: fs.lstatSync(tmp).mode & 0o777, inode: fs.statSync(tmp).ino, own: fs.statSync('../tmp').ino };
  server.close();
  fs.writeFileSync('/dev/stderr', JSON.stringify(facts) + fs.readFileSync('/dev/stdin'));
  fs.writeFileSync('/dev/stdout', ' ');
}
export const copy = () => fs.renameSync('data/in', 'out/copy');
export const source = { run: probe };
if (process.argv[2] === 'now') probe();
`;

for (const useSandbox of [false, true])
  describe.skipIf(useSandbox && lacksRoot())(useSandbox ? 'in a sandbox' : 'without a sandbox', () => {
    let node: NodeUnderTest;
    beforeAll(async () => {
      node = await startNodeUnderTest({ useSandbox });
      const cwd = await mkdtemp(join(node.dataDir, 'package-'));
      await writeFile(join(cwd, 'probe.mjs'), PROBE);
      await create({ file: join(cwd, 'probe.tgz'), gzip: true, cwd }, ['probe.mjs']);
      await node.pangu.writeFile('/probe.tgz', await readFile(join(cwd, 'probe.tgz')));
    });
    afterAll(() => node?.stop());

    async function run(program: EncodedProgram, more: Partial<BatchSpec> = {}) {
      const job = await node.job();
      const result = await job.run({ task: 't', program, ...more });
      const tubo = node.cluster.cluster.kuafu.service(tuboService, 'nuwa://test/tubo/n1');
      const { attachment } = await tubo.log({ runId: job.runId, task: 't', instance: 0, attempt: 1, offset: 0, length: 1 << 20 });
      return { ...result, log: String(attachment) };
    }

    test.each(['const os = require("os")', 'import os from "os"'])('a script without a package.json can begin with %s', async (line) => {
      const { log } = await run(sh(`echo '${line}; console.log(typeof os.EOL)' > a.js && ${process.execPath} a.js`));
      expect(log).toMatch(/^string$/m);
    });

    test('standard output goes to the log only if nothing takes it', async () => {
      expect((await run(sh('echo epoch 1'))).log).toBe('epoch 1\n');
      const output = { kind: 'files', directory: await (await node.job()).directory('t') } as const;
      expect((await run(sh('echo row'), { output })).log).toBe('');
    });

    test('a failure quotes standard output, which does not count as an error text', async () => {
      const failure = failureOf(await run(sh('seq 100000; echo no price; exit 1')));
      expect(failure.message).toMatch(/^exit code 1: no price\nend of standard output:\n/);
      expect(failure.facts).toMatchObject({ hasNoErrorText: true });
    });

    test('a command opens its input as /dev/stdin', async () => {
      await node.pangu.writeFile('/lines', 'a\nb\n');
      const splits = await (await node.job()).splits({ files: ['/lines'], instances: [[[0, 0, 4]]] });
      const input = { kind: 'files', splits, format: { kind: 'lines' } } as const;
      expect((await run(sh('cat /dev/stdin /dev/stdin > /dev/stdout'), { input })).log).toBe('a\nb\n');
    });

    test.each<EncodedProgram>([sh('cat >> data/in; cp data/in out/copy'), { function: 'probe.mjs#copy', language: 'typescript' }])(
      '%j may write at its fixed paths',
      async (program) => {
        const job = await node.job();
        const directory = await job.directory('t');
        await node.pangu.writeFile(`${directory}/in`, 'abc');
        await node.pangu.writeFile(`${directory}/list`, JSON.stringify([{ name: 'in', size: 3, path: `${directory}/in`, content: 'abc' }]));
        const request = {
          ...job.request({ task: 't', program, package: '/probe.tgz', output: { kind: 'files', directory, isTree: true } }),
          fileInputs: { named: { given: `${directory}/list` } },
          fixedPaths: { inputs: { given: { at: 'data/in' } }, output: 'out/' },
        };
        const result = await node.tubo.runBatch(request, { signal: new AbortController().signal, heartbeat() {} });
        expect(okay(result)).toMatchObject([{ recordsOut: 1, bytesOut: 3 }]);
      },
    );

    test.each<EncodedProgram>([
      { command: [process.execPath, 'probe.mjs', 'now'] },
      { function: 'probe.mjs#probe', language: 'typescript' },
      { module: 'probe.mjs#source' },
    ])('%j opens its streams by name, and a socket in a private TMPDIR that ends with its container', async (program) => {
      const result = await run(program, { package: '/probe.tgz' });
      okay(result);
      const { tmp, own, ...facts } = JSON.parse(result.log);
      expect(facts).toEqual({ hasSocket: true, mode: 0o700, inode: own });
      await run(sh('exit 1'));
      if (tmp !== '/tmp') expect(() => lstatSync(dirname(tmp))).toThrow('ENOENT');
    });
  });

test("after a crash, Tubo removes its own links from /tmp, and no other node's", async () => {
  const root = await mkdtemp(join(tmpdir(), 'feitian-test-links-'));
  const [own, other] = ['n1', 'n10'].map((name) => {
    mkdirSync(join(root, name, 'c/tmp'), { recursive: true });
    return createShortTmp(join(root, name, 'c'))!;
  });
  await removeLeftovers(join(root, 'n1'));
  expect(() => lstatSync(dirname(own!.path))).toThrow('ENOENT');
  expect(existsSync(other!.path)).toBe(true);
  await removeLeftovers(root);
});

test.skipIf(lacksRoot())("without namespaces, the fork server starts a command with only the sandbox user's ids", async () => {
  const [server, uid] = [new ForkServer(() => {}), 65_534];
  const start = { ...sh('grep -E "^(Uid|Gid|Groups)" /proc/self/status > /dev/stdout'), directory: '/', env: { PATH: process.env.PATH! } };
  const child = await server.start({ ...start, hasInput: false }, { uid, gid: uid }, uid);
  const [ids] = await Promise.all([text(child.stdout), text(child.stderr), child.exited]);
  server.close();
  expect(new Set(ids.match(/\d+/g))).toEqual(new Set([`${uid}`]));
});
