/** What other modules call: plan the installs of a directory, and provide their results on a node. */
export { planInstalls } from './core/plan-installs.ts';
export { describeUninstalled, hasPythonList, uninstalledFiles } from './core/uninstalled-files.ts';
export { Libraries, type LibrariesOptions } from './libraries.ts';
export { INSTALLER_VARIABLES } from './node-settings.ts';
export { openProject } from './project-reader.ts';
