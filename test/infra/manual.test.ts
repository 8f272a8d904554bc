import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Command } from 'commander';
import { describe, expect, test } from 'vitest';
import { describeCommands } from '../../infra/manual/commands.ts';
import { generatedPages } from '../../infra/manual/pages.ts';
import { describeSettings } from '../../infra/manual/settings.ts';
import { loadProgram } from '../../infra/manual/sources.ts';
import { filesBelow } from '../helpers/source-files.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));

test('the generated pages and types are up to date', async () => {
  const old = (await generatedPages()).filter(({ text, wanted }) => text !== wanted).map(({ file }) => file.pathname);
  expect(old, 'these pages no longer say what the code says; write them anew with: npm run docs').toEqual([]);
});

test('pages name commands and options that exist', async () => {
  const program = await loadProgram();
  const below = ['docs', 'dashboards'].flatMap((folder) => filesBelow(ROOT, folder));
  const pages = ['README.md', ...below].filter((path) => path.endsWith('.md') && !path.startsWith('docs/design/'));
  const wrong = pages.flatMap((page) =>
    commandsIn(readFileSync(join(ROOT, page), 'utf8')).flatMap((line) => {
      const problem = problemOf(program, line);
      return problem ? [`${page}: ${line}: ${problem}`] : [];
    }),
  );
  expect(wrong).toEqual([]);
});

/** What follows the word `feitian` in blocks of shell commands and in `code`. */
function commandsIn(text: string): string[] {
  const blocks = [...text.matchAll(/^```sh\n(.*?)^```/gms)].flatMap(([, block]) => block!.replaceAll(/\\\n\s*/g, '').split('\n'));
  const inline = [...text.replaceAll(/^```.*?^```/gms, '').matchAll(/`([^`\n]+)`/g)].map(([, code]) => code!);
  return [...blocks, ...inline].flatMap((line) => /(?:^|[\s=(])feitian ([a-z].*)$/.exec(line.replace(/ {2,}#.*/, ''))?.[1] ?? []);
}

function problemOf(program: Command, line: string): string | undefined {
  // What follows belongs to another command: of a pipe, or of `nuwa lock` and `dayu exec`.
  const words = line.split(/ \| | -- | && /)[0]!.split(/\s+/);
  let command = program;
  let at = 0;
  for (let next: Command | undefined; (next = command.commands.find((each) => each.name() === words[at])); at++) command = next;
  if (/^[a-z][a-z-]*$/.test(words[at] ?? '') && command.registeredArguments.length === 0) return `there is no command ${words[at]}`;
  if (Reflect.get(command, '_allowUnknownOption')) return undefined;
  const known = [...command.options.flatMap(({ short, long }) => [short, long]), '--help', '--dir', '--json'];
  const options = words.slice(at).filter((word) => /^--[a-z]/.test(word));
  const unknown = options.find((option) => !known.includes(option.replace(/[^a-z0-9-].*$/, '')));
  return unknown && `there is no option ${unknown}`;
}

describe('the reference of commands', () => {
  const program = new Command('tool');
  const files = program.command('files').description('files of a cluster');
  files
    .command('put <source...>')
    .description('copy files to <cluster>')
    .option('--copies <n>', 'copies of each', '3')
    .addHelpText('after', '\nExample:\n  $ tool files put a b\n\nFiles with the same name are replaced.');
  files.command('ls').description('list files');
  program.command('secret', { hidden: true });
  const page = describeCommands(program, { files: '[Files](files.md)' });

  test('lists commands with their arguments', () => {
    expect(page).toContain('| [`tool files`](#tool-files) | files of a cluster | [Files](files.md) |');
    expect(page).toContain('| [`tool files put <source…>`](#tool-files-put) | copy files to \\<cluster> |');
    expect(page).toContain('| `tool files ls` | list files |');
    expect(page).not.toContain('secret');
  });

  test('describes options, examples and explanations', () => {
    expect(page).toContain(`### tool files put

| option |  |
| --- | --- |
| \`--copies <n>\` | copies of each (default: "3") |

\`\`\`sh
tool files put a b
\`\`\`

Files with the same name are replaced.`);
  });
});

test('the reference of settings is a table', () => {
  expect(describeSettings([{ flag: '--rack', variable: 'RACK', default: 'rack-a', description: 'rack of this node' }])).toBe(
    '| variable | flag | default |  |\n| --- | --- | --- | --- |\n| `RACK` | `--rack` | rack-a | rack of this node |',
  );
});
