/** Packs a sealed tree, and unpacks it on another node. */
import fs from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { createGzip } from 'node:zlib';
import { Header, Pax, UnpackSync } from 'tar';
import { fingerprintOf } from './fingerprint.mjs';
import { seal } from './seal.mjs';

const BLOCK_BYTES = 512;
/** Each chunk is a trip to zlib's thread, so small files are joined. */
const CHUNK_BYTES = 2 ** 20;

/** Writes a .tgz. Programs already use the tree, so only what is listed is packed. Errors: ECHANGED if they have changed any of that. */
export async function pack({ directory, tree }) {
  const gzip = createGzip({ level: 1, chunkSize: CHUNK_BYTES });
  await pipeline(joined(blocksOf(directory, tree)), gzip, process.stdout, { end: false });
  // The exit would drop what is still buffered.
  await new Promise((resolve) => process.stdout.write('', resolve));
}

/** tar's own `Pack` takes several trips to the thread pool for each file, or else keeps the whole archive in memory. */
function* blocksOf(directory, { directories, files }) {
  for (const path of directories) yield* headerOf({ path: `${path}/`, type: 'Directory', mode: 0o755, size: 0 });
  for (const [path, fingerprint] of files) {
    const file = join(directory, path);
    const stats = unchangedStats(file, fingerprint);
    const fields = { path, mode: stats.mode & 0o100 ? 0o755 : 0o644, mtime: stats.mtime };
    if (stats.isSymbolicLink()) yield* headerOf({ ...fields, type: 'SymbolicLink', linkpath: fs.readlinkSync(file), size: 0 });
    else {
      yield* headerOf({ ...fields, type: 'File', size: stats.size });
      yield* contentOf(file, stats.size);
    }
    unchangedStats(file, fingerprint);
  }
  yield Buffer.alloc(2 * BLOCK_BYTES);
}

function unchangedStats(file, fingerprint) {
  const stats = fs.lstatSync(file, { throwIfNoEntry: false });
  if (stats && fingerprintOf(stats) === fingerprint) return stats;
  throw Object.assign(new Error(`a program has changed ${file}`), { code: 'ECHANGED' });
}

function* headerOf(fields) {
  const header = new Header(fields);
  const needsPax = header.encode();
  if (needsPax) yield new Pax(fields).encode();
  yield header.block;
}

function* contentOf(file, size) {
  const descriptor = fs.openSync(file, 'r');
  for (let left = size; left > 0; ) {
    const chunk = Buffer.allocUnsafe(Math.min(left, CHUNK_BYTES));
    const bytes = fs.readSync(descriptor, chunk);
    if (bytes === 0) break;
    left -= bytes;
    yield chunk.subarray(0, bytes);
  }
  fs.closeSync(descriptor);
  yield Buffer.alloc((BLOCK_BYTES - (size % BLOCK_BYTES)) % BLOCK_BYTES);
}

function* joined(blocks) {
  let [held, bytes] = [[], 0];
  for (const block of blocks) {
    held.push(block);
    bytes += block.length;
    if (bytes < CHUNK_BYTES) continue;
    yield Buffer.concat(held);
    [held, bytes] = [[], 0];
  }
  yield Buffer.concat(held);
}

/** Reads a plain tar file into an empty directory, and seals `name` in it. */
export async function unpack({ directory, name }) {
  const links = [];
  // Links are created last, because tar refuses one whose target leads through another, as those in node_modules/.bin do.
  const filter = (_, entry) => {
    if (entry.type === 'SymbolicLink') links.push(entry);
    return entry.type !== 'SymbolicLink';
  };
  const tar = new UnpackSync({ cwd: directory, filter, strict: true, preserveOwner: false });
  let failure;
  tar.on('error', (error) => {
    failure ??= error;
  });
  for await (const block of process.stdin.iterator({ destroyOnReturn: false })) {
    tar.write(block);
    if (failure) throw failure;
  }
  tar.end();
  if (failure) throw failure;
  const root = fs.realpathSync(directory);
  for (const { path, linkpath } of links) {
    const parent = fs.realpathSync(join(root, dirname(path)));
    if (!parent.startsWith(`${root}/`)) throw new Error(`the link ${path} is outside the archive's directory`);
    fs.symlinkSync(linkpath, join(parent, basename(path)));
  }
  return seal(directory, name);
}
