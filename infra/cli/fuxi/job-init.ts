/** `feitian job init` copies a project from job-templates/. */
import { lstatSync } from 'node:fs';
import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises';
import { basename, join, resolve } from 'node:path';
import { type Command, Option } from 'commander';
import { shellWords } from '../../../services/base/shell-words.ts';
import { teamDirectory } from '../../../services/zhongkui/owners-contract.ts';
import { UsageError, withNpxPrefix } from '../../terminal/action.ts';
import { teamOfKey } from '../shared/team-of-key.ts';
import { type VerbOptions, verb } from '../shared/verb.ts';

const TEST_COMMANDS = {
  python: 'python3 -m venv .venv && .venv/bin/pip install -r requirements.txt && .venv/bin/python -m unittest',
  typescript: 'npm install && npm test',
};
type Language = keyof typeof TEST_COMMANDS;

/** The templates have this name for the job and its output directory. */
const TEMPLATE_NAME = 'my-job';

interface Project {
  name: string;
  language: Language;
  directory: string;
  files: string[];
  /** For a member: the team's directory, below which the output goes. */
  home?: string;
}

export function registerInit(job: Command): void {
  verb(
    job,
    'init [directory]',
    'write a small project that runs at once: a document, its functions and a unit test',
    'feitian job init sales',
    'feitian job init sales --language typescript',
  )
    .addOption(new Option('--language <language>', 'of its functions').choices(Object.keys(TEST_COMMANDS)).default('python'))
    .answer(
      (directory: string | undefined, { language }: VerbOptions & { language: Language }) => writeProject(directory ?? '.', language),
      describeNextSteps,
    );
}

/** Writes nothing if one of the project's files exists. */
export async function writeProject(directory: string, language: Language): Promise<Project> {
  const name = jobNameOf(directory);
  const team = await teamOfKey();
  const home = team ? teamDirectory(team) : '';
  const texts = await projectTexts(name, language, home);
  const files = [...texts.keys()].sort();
  const existing = files.filter((file) => lstatSync(join(directory, file), { throwIfNoEntry: false }));
  if (existing.length > 0)
    throw new UsageError(`${resolve(directory)} already has ${existing.join(', ')}, so nothing was written; name another directory`);
  await mkdir(directory, { recursive: true });
  for (const [file, text] of texts) await writeFile(join(directory, file), text, { flag: 'wx' });
  return { name, language, directory, files, ...(home && { home }) };
}

/** The name of the directory, without the characters that a job's name can't have. */
function jobNameOf(directory: string): string {
  const words = basename(resolve(directory)).match(/[A-Za-z0-9]\w*/g);
  return words?.join('-').slice(0, 100) ?? TEMPLATE_NAME;
}

async function projectTexts(name: string, language: Language, home: string): Promise<Map<string, string>> {
  const template = new URL(`job-templates/${language}/`, import.meta.url);
  const { jobJsonSchema } = await import('./job-schema.ts');
  const texts = new Map([['job.schema.json', `${JSON.stringify(jobJsonSchema(), null, 2)}\n`]]);
  for (const file of await readdir(template, { withFileTypes: true }))
    if (file.isFile())
      texts.set(
        file.name,
        (await readFile(new URL(file.name, template), 'utf8')).replaceAll(TEMPLATE_NAME, name).replace('/out/', `${home}/out/`),
      );
  return texts;
}

function describeNextSteps({ name, language, directory, files, home = '' }: Project): string {
  const commands = [
    'feitian up',
    `feitian job submit ${shellWords([join(directory, 'job.yaml')])} --watch`,
    `feitian fs cat '${home}/out/${name}/*'`,
  ];
  const enter = directory === '.' ? '' : `cd ${shellWords([directory])} && `;
  return [
    `wrote ${files.join(', ')} in ${resolve(directory)}`,
    '',
    'Start a cluster if you have none, run the job, and read its output:',
    ...commands.map((command) => `  ${withNpxPrefix(command)}`),
    '',
    'Test its functions without a cluster:',
    `  ${enter}${TEST_COMMANDS[language]}`,
  ].join('\n');
}
