/** `feitian job init` copies a project from job-templates/. */
import { lstatSync } from 'node:fs';
import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises';
import { basename, dirname, join, relative, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { type Command, Option } from 'commander';
import { tryOr } from '../../../services/base/errors.ts';
import { shellWords } from '../../../services/base/shell-words.ts';
import { teamDirectory } from '../../../services/zhongkui/owners-contract.ts';
import { callerIn } from '../../connect/caller.ts';
import { UsageError, withNpxPrefix } from '../../terminal/action.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { verb } from '../shared/verb.ts';

const TEST_COMMANDS = {
  python: 'python3 -m venv .venv && .venv/bin/pip install -e . && .venv/bin/python -m unittest',
  typescript: 'npm install && npm test',
};
type Language = keyof typeof TEST_COMMANDS;

/** Complete projects, each with a README.md. */
const EXAMPLES = ['shop', 'embeddings', 'approval'] as const;
type Example = (typeof EXAMPLES)[number];

/** The templates have this name for the job and its output directory. */
const TEMPLATE_NAME = 'my-job';

const KEPT_FILES = ['.gitignore', 'pyproject.toml', 'tests/__init__.py'];

interface Project {
  name: string;
  language?: Language;
  example?: Example;
  directory: string;
  files: string[];
  /** For a member: the team's directory, below which the output goes. */
  home?: string;
}

export function registerInit(job: Command): void {
  verb(
    job,
    'init [directory]',
    'write a small project that runs at once: a document, its functions, a query and a unit test',
    'feitian job init sales',
    'feitian job init sales --language typescript',
    'feitian job init shop --example shop',
  )
    .addOption(new Option('--language <language>', 'of its functions').choices(Object.keys(TEST_COMMANDS)).default('python'))
    .addOption(
      new Option(
        '--example <name>',
        'a complete project instead: analytics of a database, embeddings of documents, or a pipeline with an approval',
      )
        .choices(EXAMPLES)
        .conflicts('language'),
    )
    .answer(
      async (directory: string | undefined, { language, example, dir }: VerbOptions & { language: Language; example?: Example }) =>
        writeProject(directory ?? '.', example ?? language, (await callerIn(dir)).team),
      describeNextSteps,
    );
}

/** Writes nothing if one of the project's files exists. */
export async function writeProject(directory: string, template: Language | Example, team?: string): Promise<Project> {
  const name = jobNameOf(directory);
  const home = team ? teamDirectory(team) : '';
  const texts = await projectTexts(name, template, home);
  const exists = (file: string): boolean => tryOr(() => lstatSync(join(directory, file)) !== undefined, false);
  // A repository has these already.
  for (const file of KEPT_FILES.filter(exists)) texts.delete(file);
  const files = [...texts.keys()].sort();
  const existing = files.filter(exists);
  if (existing.length > 0)
    throw new UsageError(`${resolve(directory)} already has ${existing.join(', ')}, so nothing was written; name another directory`);
  for (const [file, text] of texts) {
    await mkdir(dirname(join(directory, file)), { recursive: true });
    await writeFile(join(directory, file), text, { flag: 'wx' });
  }
  const kind = isExample(template) ? { example: template } : { language: template };
  return { name, ...kind, directory, files, ...(home && { home }) };
}

const isExample = (template: string): template is Example => EXAMPLES.some((each) => each === template);

/** The name of the directory, without the characters that a job's name can't have. */
function jobNameOf(directory: string): string {
  const words = basename(resolve(directory)).match(/[A-Za-z0-9]\w*/g);
  return words?.join('-').slice(0, 100) ?? TEMPLATE_NAME;
}

async function projectTexts(name: string, folder: Language | Example, home: string): Promise<Map<string, string>> {
  const template = fileURLToPath(new URL(`job-templates/${folder}/`, import.meta.url));
  const { jobJsonSchema } = await import('./job-schema.ts');
  const texts = new Map([['job.schema.json', `${JSON.stringify(jobJsonSchema(), null, 2)}\n`]]);
  for (const entry of await readdir(template, { recursive: true, withFileTypes: true })) {
    const file = join(entry.parentPath, entry.name);
    if (!entry.isFile() || entry.name.endsWith('.pyc')) continue;
    // npm leaves a .gitignore out of its package.
    const path = relative(template, file).replace(/^gitignore$/, '.gitignore');
    texts.set(path, (await readFile(file, 'utf8')).replaceAll(TEMPLATE_NAME, name).replace('/out/', `${home}/out/`));
  }
  return texts;
}

function describeNextSteps({ name, language, directory, files, home = '' }: Project): string {
  const written = `wrote ${files.join(', ')} in ${resolve(directory)}`;
  if (!language) {
    const forMember = home && ` Its tables and paths are those of a local cluster, so move them to your team's schema and to ${home}.`;
    return `${written}\n\nTo run it, follow ${join(directory, 'README.md')}.${forMember}`;
  }
  const commands = [
    // A local cluster would take the place of a member's.
    ...(home ? [] : ['feitian up']),
    `feitian job submit ${shellWords([join(directory, 'job.yaml')])} --watch`,
    `feitian fs cat '${home}/out/${name}/*'`,
  ];
  const enter = directory === '.' ? '' : `cd ${shellWords([directory])} && `;
  return [
    written,
    '',
    `${home ? 'Run' : 'Start a cluster if you have none, run'} the job, and read its output:`,
    ...commands.map((command) => `  ${withNpxPrefix(command)}`),
    '',
    'Test its functions without a cluster:',
    `  ${enter}${TEST_COMMANDS[language]}`,
  ].join('\n');
}
