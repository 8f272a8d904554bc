/** Plans a task's Python: the interpreter, the libraries of its document or of its files, the project itself, and pyarrow for functions. */
import { tryOr } from '../../base/errors.ts';
import type { LibraryRequest } from '../contract.ts';
import { fallbackEditable } from './fallback-editable.ts';
import { editablePackage } from './local-package.ts';
import type { ProjectReader, PythonPlan } from './project.ts';
import { fieldOf, readPyproject, type Table, tableAt } from './pyproject.ts';
import { declaredDependencies, listedRequirements } from './python-dependencies.ts';
import { dependenciesInstall, projectInstall } from './python-installs.ts';
import { PYTHON_LOCK_FILES, unusedLockFiles } from './python-packages.ts';
import { VERSION_FILE, wantedPython } from './python-version.ts';
import { uvMembers } from './workspace.ts';

/** Undefined if the node's Python will do as it is. */
export function planPython(project: ProjectReader, request: LibraryRequest): PythonPlan | undefined {
  const usesProject = request.files || request.requirements !== undefined;
  const listed = [...new Set(request.requirements?.map((each) => each.trim()))].sort();
  const inFile = request.files && listedRequirements(project);
  // A faulty pyproject.toml is an error only if the dependencies are to come from it.
  const document = request.files && !inFile ? readPyproject(project) : usesProject ? tryOr(() => readPyproject(project), {}) : {};
  const found = inFile ?? (request.files && declaredDependencies(project, document, request.member));
  const members = found?.tool === 'uv' ? uvMembers(project, document) : [];
  const wanted = usesProject ? wantedPython(project, document, members, request.pythons) : undefined;
  const itself = found?.packages.find(({ path }) => path === '.');
  const isEditable = itself ? itself.skeleton !== undefined : isPackage(project, document);
  const hasDependencies = found !== undefined || listed.length > 0;
  if (!hasDependencies && !wanted && !isEditable && !request.needsArrow) return undefined;

  const present = (paths: readonly string[]): string[] => paths.filter((path) => project.kindOf(path) === 'file');
  const notes = found ? unusedLockFiles(present(PYTHON_LOCK_FILES), found.file) : [];
  const dependencies = hasDependencies ? dependenciesInstall(found, listed, notes) : undefined;
  const install = isEditable ? projectInstall(editablePackage(project, '.')) : undefined;
  const pins = found?.constraints.filter((line) => /^pyarrow(?![\w.-])/i.test(line)).map((line) => line.replace(/ --.*/, ''));
  const files = [dependencies?.files, dependencies?.placeholders, install?.files, wanted && present([VERSION_FILE, 'pyproject.toml'])];
  return {
    language: 'python',
    files: [...new Set(files.flatMap((each) => each ?? []))].sort(),
    wanted,
    dependencies,
    project: install && { install, fallback: fallbackEditable(project, document) },
    arrowPins: request.needsArrow && (pins ?? []),
    keepsNodePackages: request.keepsNodePackages ?? (!hasDependencies && !request.needsArrow),
  };
}

/** Whether `uv sync` or `poetry install` would install the project itself. */
function isPackage(project: ProjectReader, document: Table): boolean {
  const poetry = tableAt(document, 'tool.poetry');
  const declared = tableAt(document, 'tool.uv').package ?? poetry['package-mode'];
  if (typeof declared === 'boolean') return declared;
  if (fieldOf(document, 'name') === undefined) return 'build-system' in document && ['setup.py', 'setup.cfg'].some(project.kindOf);
  return 'build-system' in document || Object.keys(poetry).length > 0;
}
