import { readdirSync, readFileSync, statSync } from 'node:fs';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { tryOr } from '../../../../services/base/errors.ts';
import { newId } from '../../../../services/base/ids.ts';
import type { BatchRequest } from '../../../../services/fuxi/batch-contract.ts';
import type { EncodedProgram } from '../../../../services/fuxi/core/document/encoding.ts';
import { archiveOf } from '../../../helpers/archive-of.ts';
import { lacksRoot } from '../../../helpers/requirements.ts';
import { makeSmallImage } from '../../../helpers/small-image.ts';
import { type NodeUnderTest, startNodeUnderTest } from '../runner/node-under-test.ts';

/** The processes that have this text in their arguments or variables. */
const processesWith = (text: string) =>
  readdirSync('/proc').flatMap((pid) =>
    tryOr(() => {
      const [args, variables] = ['cmdline', 'environ'].map((name) => readFileSync(`/proc/${Number(pid)}/${name}`, 'utf8'));
      return (args! + variables).includes(text) ? [{ uid: statSync(`/proc/${pid}`).uid, args, variables: variables!.split('\0') }] : [];
    }, []),
  );

/** Secrets reach a runner in the same field as the task's other variables. */
describe.skipIf(lacksRoot())("a task's variables in a sandbox", () => {
  let node: NodeUnderTest;
  beforeAll(async () => {
    node = await startNodeUnderTest({ useSandbox: true });
    const directory = await mkdtemp(join(tmpdir(), 'feitian-test-image-'));
    await makeSmallImage(join(directory, 'image.tar'), join(directory, 'root'));
    await node.pangu.writeFile('/image.tar', await readFile(join(directory, 'image.tar')));
    await rm(directory, { recursive: true });
    const content = 'export const wait = () => new Promise((resolve) => setTimeout(resolve, 600_000));';
    await node.pangu.writeFile('/package.tar', archiveOf({ path: 'wait.mjs', content }));
  });
  afterAll(() => node?.stop());

  test.each<[string, Pick<BatchRequest, 'image' | 'package'> & { program: EncodedProgram }]>([
    ['a command', { program: { command: ['sleep', '600'] } }],
    ['an image', { program: { command: ['sh', '-c', 'while :; do :; done'] }, image: 'pangu://test/image.tar' }],
    ['a function', { program: { function: 'wait.mjs#wait', language: 'typescript' }, package: 'pangu://test/package.tar' }],
  ])('reach %s unchanged, act on no process of root, and are in no argument list', async (_, spec) => {
    const mark = newId('mark');
    const env = {
      TOKEN: `${mark} "it's" $(id) \`id\` \\ *\n\n`,
      LD_PRELOAD: `/${mark}.so`,
      PATH: `/${mark}:/opt/image/bin:/usr/bin:/bin`,
    };
    const entries = Object.entries(env).map(([name, value]) => `${name}=${value}`);
    const cancel = new AbortController();
    const request = (await node.job()).request({ task: 'wait', container: mark.slice(-6), ...spec });
    const running = node.tubo.runBatch({ ...request, env }, { signal: cancel.signal, heartbeat: () => {} });
    try {
      const hasAll = ({ variables }: { variables: string[] }) => entries.every((entry) => variables.includes(entry));
      await expect.poll(() => processesWith(mark).some(hasAll)).toBe(true);
      const processes = processesWith(mark);
      expect(processes.filter(({ args }) => args!.includes(mark))).toEqual([]);
      const ofRoot = processes.filter(({ uid }) => uid === 0).flatMap(({ variables }) => variables);
      expect(ofRoot.filter((entry) => entries.includes(entry))).toEqual([]);
    } finally {
      cancel.abort();
    }
    expect((await running).results).toMatchObject([{ code: 'Killed' }]);
    await expect.poll(() => processesWith(mark)).toEqual([]);
  });
});
