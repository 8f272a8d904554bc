import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect } from 'vitest';
import { instancesOf } from '../../infra/connect/dayu.ts';
import { feitian } from '../infra/feitian.ts';
import { progressOf, resultOf, type TestCluster } from './cluster.ts';
import { eventually } from './eventually.ts';

/** The first block of this language in the manual's page. */
export async function pipelineExample(language: string): Promise<string> {
  const page = await readFile(new URL('../../docs/pipelines.md', import.meta.url), 'utf8');
  return page.split(`\`\`\`${language}\n`)[1]!.split('```')[0]!;
}

/** Shorthands for tests of pipelines. `gated` is a deployed pipeline that waits for an approval. */
export function pipelines(cluster: () => TestCluster) {
  async function write(name: string, text: string): Promise<string> {
    await mkdir(join(cluster().dir, 'project'), { recursive: true });
    await writeFile(join(cluster().dir, 'project', name), text);
    return join(cluster().dir, 'project', name);
  }
  const attempt = (...args: string[]) => feitian([...args, '--json', '--dir', cluster().dir]);
  async function succeed(...args: string[]) {
    const { code, stdout, stderr } = await attempt(...args);
    expect(code, stderr).toBe(0);
    return JSON.parse(stdout);
  }
  const awaitNote = (id: string, note: string): Promise<void> =>
    eventually(async () => expect((await progressOf(cluster().temporal.workflow.getHandle(id))).notes?.join()).toContain(note));
  return {
    write,
    attempt,
    succeed,
    awaitNote,
    /** The editions differ in their commands, so one can't replay the history of another. @returns the version */
    async deployGated(edition: number, config: object = {}): Promise<string> {
      await write('edition.sh', `echo '{"program": ${edition}}'`);
      const code = `import { condition, defineUpdate, setHandler, sleep } from '@temporalio/workflow';
        import { command, sql } from 'feitian/pipeline';
        export const config = ${JSON.stringify(config)};
        export async function gated({ date }) {
          let approved = false;
          setHandler(defineUpdate('approve'), () => void (approved = true));
          ${'await sleep(1);'.repeat(edition - 1)}
          const before = await sql\`select \${date} as day\`;
          await condition(() => approved);
          return sql\`select *, ${edition} as code from \${before}, \${command(['sh', 'edition.sh'], { stdout: 'json' })}\`.rows();
        }`;
      return (await succeed('pipeline', 'deploy', await write('gated.ts', code))).version;
    },
    /** Starts a run, and waits until it needs its approval. @returns a function that approves it and gives its result */
    async startGated(date: string): Promise<() => Promise<unknown>> {
      const { id } = await succeed('pipeline', 'start', 'gated', '--date', date);
      await awaitNote(id, 'sql-1');
      return async () => {
        await cluster().temporal.workflow.getHandle(`gated.${date}`).executeUpdate('approve');
        return (await resultOf(cluster().temporal.workflow.getHandle(id))).values!.gated![0]!.value;
      };
    },
    async killGatedWorker(): Promise<void> {
      const { instances } = await instancesOf({ ...cluster(), cluster: cluster().cluster.info }, 'pipeline-gated');
      expect(instances).toHaveLength(1);
      process.kill(instances[0]!.pid!, 'SIGKILL');
    },
  };
}
