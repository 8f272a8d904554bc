/** For `job submit`: finds where a job would get other libraries than its checkout has. */
import { existsSync } from 'node:fs';
import { join, relative } from 'node:path';
import { tryOr } from '../../../services/base/errors.ts';
import type { Language } from '../../../services/libraries/contract.ts';
import { RUNTIME_LISTS, readPackageJson } from '../../../services/libraries/core/node-manifests.ts';
import { objectOf } from '../../../services/libraries/core/object-of.ts';
import type { ProjectReader } from '../../../services/libraries/core/project.ts';
import { listOf, readPyproject, tableAt } from '../../../services/libraries/core/pyproject.ts';
import { describeUninstalled, uninstalledFiles } from '../../../services/libraries/core/uninstalled-files.ts';
import { memberAround, nodeMembers, uvMembers } from '../../../services/libraries/core/workspace.ts';
import { openProject } from '../../../services/libraries/project-reader.ts';
import { UsageError } from '../../terminal/action.ts';
import { ancestorsOf, fieldFor, type Project } from './project/find-project.ts';

interface WorkspaceKind {
  members(root: ProjectReader): string[];
  describe(root: ProjectReader, member: string): { name: unknown; dependencies: string[] };
}

const pythonName = (requirement: unknown): string =>
  /^[\w.-]*/
    .exec(String(requirement).trim())![0]
    .replace(/[-_.]+/g, '-')
    .toLowerCase();

const KINDS: Record<Language, WorkspaceKind> = {
  node: {
    members: nodeMembers,
    describe(root, member) {
      const document = readPackageJson(root, member);
      return { name: document.name, dependencies: RUNTIME_LISTS.flatMap((list) => Object.keys(objectOf(document[list]))) };
    },
  },
  python: {
    members: (root) => uvMembers(root, readPyproject(root)),
    describe(root, member) {
      const { name, dependencies } = tableAt(readPyproject(root, `${member}/pyproject.toml`), 'project');
      return { name: pythonName(name), dependencies: listOf(dependencies).map(pythonName) };
    },
  },
};

const open = (directory: string): ProjectReader => openProject(directory, { isConfined: false });
const membersOf = (directory: string, language: Language): string[] => tryOr(() => KINDS[language].members(open(directory)), []);

/** The member of the project's workspace that has the document. */
export function documentMember({ directory, documentDirectory }: Project): string | undefined {
  if (directory === documentDirectory) return undefined;
  return memberAround([...membersOf(directory, 'node'), ...membersOf(directory, 'python')].sort(), relative(directory, documentDirectory));
}

/** Warns of a project that is only a member of a workspace. Errors: UsageError, if a registry would be asked for another member. */
export function checkMembership(project: Project, language: Language): string[] {
  if (language === 'python' && existsSync(join(project.directory, 'requirements.txt'))) return [];
  for (const root of ancestorsOf(project.directory)) {
    const [members, member] = [membersOf(root, language), relative(root, project.directory)];
    if (!members.includes(member)) continue;
    const describe = (each: string) => tryOr(() => KINDS[language].describe(open(root), each), undefined);
    const others = ['.', ...members].filter((each) => each !== member).map((each) => describe(each)?.name);
    const dependencies = describe(member)?.dependencies ?? [];
    const needed = dependencies.find((name) => others.includes(name));
    const advice = `set ${fieldFor(project, root)}, and write the paths of programs as ${member}/…`;
    if (needed) throw new UsageError(`${member} needs ${needed} of the workspace ${root}, which the nodes would not get; ${advice}`);
    if (dependencies.length > 0) return [`${member} is installed without the lock file and settings of the workspace ${root}; ${advice}`];
  }
  return [];
}

/** Warns of the files in the project, or beside its document, that list libraries which the nodes don't install. */
export function uninstalledWarnings({ directory, documentDirectory }: Project, language: Language): string[] {
  return [...new Set([directory, documentDirectory])].flatMap((each) => {
    const names = uninstalledFiles(language, (name) => existsSync(join(each, name)));
    const paths = names.map((name) => relative(directory, join(each, name)));
    return paths.length > 0 ? [describeUninstalled(language, paths)] : [];
  });
}
