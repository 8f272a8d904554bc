/**
 * Makes a directory fit for the cache: it belongs to this process's user, and all can read it. Files are read-only. Directories stay writable for
 * their owner, so that `rm -r` works. A directory is taken over before it is listed, so no other user can swap what is in it.
 */
import fs from 'node:fs';
import { dirname, join } from 'node:path';
import { fingerprintOf } from './fingerprint.mjs';

const [UID, GID] = [process.getuid(), process.getgid()];
/** The flags of a .pyc file that Python uses without looking at its source (PEP 552). */
const UNCHECKED_HASH = 1;

/** Seals and lists `name` in `root`. `prepare` gets each file first, and returns its new stats, or nothing to remove it. */
export function seal(root, name, prepare = (_, stats) => stats) {
  const tree = { directories: [], files: [] };
  const paths = [name];
  for (const path of paths) {
    const full = join(root, path);
    const found = fs.lstatSync(full);
    const stats = found.isDirectory() ? found : prepare(path, found);
    if (!stats) {
      fs.unlinkSync(full);
      continue;
    }
    if (stats.uid !== UID) fs.lchownSync(full, UID, GID);
    if (!stats.isSymbolicLink()) fs.chmodSync(full, stats.isDirectory() ? 0o755 : stats.mode & 0o100 ? 0o555 : 0o444);
    if (stats.isDirectory()) {
      tree.directories.push(path);
      for (const each of fs.readdirSync(full)) paths.push(`${path}/${each}`);
    } else tree.files.push([path, fingerprintOf(stats)]);
  }
  return tree;
}

/** Seals what an installer has left in its stage. `skipped` has the paths that would not work on another node, which are removed. */
export function adopt({ stage, name }) {
  const skipped = [];
  const installer = fs.lstatSync(join(stage, name)).uid;
  let links;
  const tree = seal(stage, name, (path, stats) => {
    const full = join(stage, path);
    if (stats.isSymbolicLink() && staysInside(stage, path)) return stats;
    if (!stats.isFile()) return void skipped.push(path);
    // Python would replace such a file, which then looks like damage.
    if (/\/__pycache__\/[^/]+\.pyc$/.test(path) && fs.readFileSync(full)[4] !== UNCHECKED_HASH) return undefined;
    if (stats.nlink === 1) return stats;
    // Installers link files from their download cache. A file that also has a name outside the stage must not be shared.
    links ??= countLinks(stage);
    if (stats.uid === installer && links.get(stats.ino) === stats.nlink) return stats;
    fs.copyFileSync(full, join(stage, 'copy'), fs.constants.COPYFILE_EXCL | fs.constants.COPYFILE_FICLONE);
    fs.renameSync(join(stage, 'copy'), full);
    return fs.lstatSync(full);
  });
  return { ...tree, skipped };
}

/** Moves compiled files beside their sources in `directory`, where programs may be running. @returns their lines of the manifest */
export function addBytecode({ stage, name, directory }) {
  const root = fs.realpathSync(directory);
  const isPlain = (path) => fs.existsSync(path) && fs.realpathSync.native(path) === path;
  const added = [];
  for (const [path] of adopt({ stage, name }).files) {
    const [from, to] = [join(stage, path), join(root, path)];
    if (!fs.lstatSync(from).isFile() || !isPlain(dirname(dirname(to)))) continue;
    if (fs.mkdirSync(dirname(to), { recursive: true })) fs.chmodSync(dirname(to), 0o755);
    if (!isPlain(dirname(to))) continue;
    // An archive of an older version has its own, which the manifest already lists.
    if (!fs.existsSync(to)) fs.renameSync(from, to);
    added.push([path, fingerprintOf(fs.lstatSync(to))]);
  }
  return added;
}

/** How many names each file has below a directory, by its inode. */
function countLinks(directory, counts = new Map()) {
  for (const entry of fs.readdirSync(directory, { withFileTypes: true })) {
    const path = `${directory}/${entry.name}`;
    if (entry.isDirectory()) countLinks(path, counts);
    else {
      const { ino } = fs.lstatSync(path);
      counts.set(ino, (counts.get(ino) ?? 0) + 1);
    }
  }
  return counts;
}

function staysInside(root, link) {
  const target = fs.readlinkSync(join(root, link));
  return !target.startsWith('/') && !`${join(dirname(link), target)}/`.startsWith('../');
}
