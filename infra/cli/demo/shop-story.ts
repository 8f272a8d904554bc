/** The README's story, through the command: mirror a database, build tables, try a change, publish it, and undo a bad run. */
import { execFile } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import postgres from 'postgres';
import { shellWords } from '../../../services/base/shell-words.ts';
import { formatMs } from '../../terminal/units.ts';
import { writeProject } from '../fuxi/job-init.ts';
import type { DemoContext } from './demo.ts';

const COMMAND = fileURLToPath(new URL('../../bin/feitian.mjs', import.meta.url));
const PAID_ONLY = "select city, sum(amount) as total from sales where status = 'paid' group by city";
const IN_CENTS = 'update products set price = 100 * price';

/** @returns false if the story was left out */
export async function tellShopStory(context: DemoContext): Promise<boolean> {
  // The shop gets a database on the cluster's Postgres, which must not happen on a server of the user's.
  if (!context.cluster.info.processes.some(({ role }) => role === 'postgres')) {
    context.screen.leftOut('a shop', 'it needs the embedded Postgres, but FEITIAN_DATABASE_URL is set');
    return false;
  }
  const project = await mkdtemp(join(tmpdir(), 'feitian-demo-shop-'));
  try {
    await writeProject(project, 'shop');
    await runSteps(context, project, await createDatabase(context.cluster.info.postgres.url));
    return true;
  } finally {
    await rm(project, { recursive: true, force: true });
  }
}

async function runSteps({ options, screen, signal }: DemoContext, project: string, url: string): Promise<void> {
  async function feitian(args: string[], input = ''): Promise<string> {
    const env = { ...process.env, FEITIAN_DIR: options.dir, NO_COLOR: '1' };
    const running = promisify(execFile)(process.execPath, [COMMAND, ...args], { cwd: project, env, signal });
    running.child.stdin!.on('error', () => {}).end(input);
    return (await running).stdout;
  }
  /** Shows the command, and the part of its output that matches, if one is given. */
  async function show(command: string, part?: RegExp): Promise<void> {
    screen.line(screen.colors.dim(`  $ feitian ${shellWords(command.split(' '))}`));
    const output = await feitian(command.split(' '));
    if (!part) return;
    const [found] = part.exec(output) ?? [];
    if (found === undefined) throw new Error(`feitian ${command} has printed something unexpected:\n${output}`);
    for (const line of found.trimEnd().split('\n')) screen.line(`  ${line}`);
  }
  async function checkRevenue(expected: string): Promise<void> {
    const totals = "select string_agg(city || ' ' || total, ', ' order by city) as totals from revenue";
    const found = JSON.stringify(JSON.parse(await feitian(['sql', '--json', '-e', totals])));
    if (!found.includes(`"${expected}"`)) throw new Error(`the revenue is wrong: it should be ${expected}, but is ${found}`);
    screen.fact('revenue', expected);
  }

  const startedMs = performance.now();
  screen.title("A shop's database becomes checked tables");
  await runSql(url, await readFile(join(project, 'source.sql'), 'utf8'));
  await feitian(['connection', 'set', 'shop', '--no-check'], url);
  await show('job submit mirror.yaml --wait', /^copy +rows.*/ms);
  await show('job submit job.yaml --wait');
  await checkRevenue('Lyon 39.00, Turin 48.00');

  screen.title('A change leaves the refunds out: try it, then publish it');
  await writeFile(join(project, 'models/revenue.sql'), PAID_ONLY);
  await show('job submit job.yaml --trial --id paid --wait');
  await show('job diff paid', /^revenue: .*\n.*/m);
  await show('job promote paid');
  await checkRevenue('Lyon 9.00, Turin 48.00');

  screen.title('The shop stores its prices in cents by mistake: undo that run');
  await runSql(url, IN_CENTS);
  await show('job submit mirror.yaml --wait');
  await show('job submit job.yaml --id cents --wait');
  await checkRevenue('Lyon 900.00, Turin 4800.00');
  await show('job undo cents', /^not taken back: .*/m);
  await checkRevenue('Lyon 9.00, Turin 48.00');
  screen.fact('time', formatMs(performance.now() - startedMs));
}

/** @returns its URL, for a user who has nothing else */
async function createDatabase(serverUrl: string): Promise<string> {
  const url = Object.assign(new URL(serverUrl), { username: 'shop', password: randomUUID(), pathname: '/shop', search: '' });
  await runSql(serverUrl, `create user shop password '${url.password}'`);
  await runSql(serverUrl, 'create database shop owner shop');
  return url.href;
}

async function runSql(url: string, statements: string): Promise<void> {
  const sql = postgres(url, { max: 1 });
  await sql.unsafe(statements).finally(() => sql.end());
}
