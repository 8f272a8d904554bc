/** Installs the systemd unit of a host, and keeps its settings current. */
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { replaceFile } from '../../../services/base/replace-file.ts';
import { runProgram } from '../../../services/base/run-program.ts';
import { type Host, hasUnit, unitEntryOf } from '../../directory/host-file.ts';
import { sessionVariablesIn, unitVariablesIn } from '../../hosts/environment.ts';
import { excludeFromNeedrestart } from '../../systemd/needrestart.ts';
import { hostUnit, type Unit } from '../../systemd/units.ts';
import { say } from '../../terminal/action.ts';
import { writeUnitFiles } from '../cluster/systemd.ts';

/** A program that is still in its trial does not become the agent's parent, which may have to take the host back. */
const ENTRY = `const { program, trial } = require('./host.json');
import(require('node:url').pathToFileURL((trial?.state === 'open' && trial.before?.program) || program));
`;

export async function installUnit(host: Host): Promise<void> {
  if (!existsSync('/run/systemd/system')) throw new Error('systemd does not run here; add --foreground');
  await replaceFile(unitEntryOf(host), ENTRY);
  const name = await writeUnit(host, sessionVariablesIn(process.env));
  await systemctl('enable', '--now', name);
  say(`installed ${name}`);
}

/** For the unit's next start. The running agent takes the variables from host.json. */
export async function updateUnit(host: Host): Promise<void> {
  if (hasUnit(host)) await writeUnit(host, {});
}

async function writeUnit(host: Host, session: Record<string, string>): Promise<string> {
  const { layout, variables } = host;
  const { dir } = layout;
  const { name, files } = hostUnit(dir, {
    feitian: [process.execPath, unitEntryOf(host)],
    user: 'root',
    workingDirectory: '/',
    directories: [dir, join(dir, 'postgres'), join(dir, 'nuwa'), ...(variables.FEITIAN_SHARED_DIRECTORIES?.split(',') ?? [])],
    settings: { ...session, ...unitVariablesIn(variables) },
  });
  await writeUnitFiles(await Promise.all(files.map((file) => (file.path.endsWith('.env') ? withEarlierSettings(file) : file))));
  await excludeFromNeedrestart();
  await systemctl('daemon-reload');
  return name;
}

/** Keeps the lines of variables that are not set now: an earlier command or the operator has written them. */
async function withEarlierSettings(file: Unit['files'][number]): Promise<Unit['files'][number]> {
  const nameOf = (line: string): string => line.split('=')[0]!.trim();
  const lines = file.text.split('\n').filter(Boolean);
  const earlier = (await readFile(file.path, 'utf8').catch(() => '')).split('\n').filter(Boolean);
  const kept = earlier.filter((line) => !lines.some((each) => nameOf(each) === nameOf(line)));
  return { ...file, text: `${[...kept, ...lines].filter((line) => line !== `${nameOf(line)}=""`).join('\n')}\n` };
}

const systemctl = (...args: string[]): Promise<unknown> => runProgram('systemctl', args, { timeoutMs: 120_000 });
