/**
 * Gives a working directory what the install of its workspace has added: each node_modules, and the files that install scripts have made.
 *
 * The tool's own links are relative, so their copies lead to the members in the working directory. Libraries are linked to the cache. Node.js
 * resolves their imports from there, so they are copied instead if one of them depends on a member.
 *
 * The job controls both directories, so no link in them is followed.
 */
import fs from 'node:fs';
import { basename, join } from 'node:path';

const statsOf = (path) => fs.lstatSync(path, { throwIfNoEntry: false });
const entriesOf = (path) => (statsOf(path)?.isDirectory() ? fs.readdirSync(path, { withFileTypes: true }) : []);

/** `rewritten` has the files that the installer got with other contents than the working directory has. */
export function linkWorkspace({ installed, project, rewritten, names, scripts }) {
  const libraries = [];
  const copy = (directory, isLinking) => {
    for (const entry of entriesOf(join(installed, directory))) {
      const path = join(directory, entry.name);
      const [from, to] = [join(installed, path), join(project, path)];
      const existing = statsOf(to);
      if (entry.isSymbolicLink()) {
        if (!existing) fs.symlinkSync(fs.readlinkSync(from), to);
      } else if (entry.isFile()) {
        if (!existing || (existing.isFile() && !rewritten.includes(path) && !isSame(from, to))) copyFile(from, to);
      } else if (isLinking && isLibrary(path)) {
        if (!existing) libraries.push(path);
      } else if (existing?.isDirectory() ?? true) {
        fs.mkdirSync(to, { recursive: true });
        copy(path, isLinking);
      }
    }
  };
  copy('.', true);
  if (libraries.some((path) => dependsOn(join(installed, path), names))) copy('.', false);
  else for (const path of libraries) fs.symlinkSync(join(installed, path), join(project, path));

  const root = fs.realpathSync(project);
  for (const script of scripts.map((path) => fs.realpathSync(join(root, path))))
    if (script.startsWith(`${root}/`)) fs.chmodSync(script, 0o755);
}

/** A package, or a store of packages such as `.pnpm`. */
const isLibrary = (path) => /(?:^|\/)node_modules\/(?:@[^/]+\/)?(?!@|\.bin$|\.cache$)[^/]+$/.test(path);

const isSame = (a, b) => fs.readFileSync(a).equals(fs.readFileSync(b));

function copyFile(from, to) {
  fs.copyFileSync(from, to, fs.constants.COPYFILE_FICLONE);
  fs.chmodSync(to, statsOf(from).mode | 0o200);
}

/** Whether a package in this directory, or nested in one, depends on one of these. */
function dependsOn(directory, names) {
  const manifest = join(directory, 'package.json');
  const isPackage = basename(directory) !== 'node_modules' && statsOf(manifest)?.isFile();
  if (isPackage && dependenciesIn(manifest).some((name) => names.includes(name))) return true;
  const parent = isPackage ? join(directory, 'node_modules') : directory;
  return entriesOf(parent).some((entry) => entry.isDirectory() && dependsOn(join(parent, entry.name), names));
}

function dependenciesIn(manifest) {
  try {
    const { dependencies, optionalDependencies, peerDependencies } = JSON.parse(fs.readFileSync(manifest, 'utf8').trim());
    return Object.keys({ ...dependencies, ...optionalDependencies, ...peerDependencies });
  } catch {
    return [];
  }
}
