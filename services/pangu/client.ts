import type { Readable, Writable } from 'node:stream';
import { type Clock, systemClock } from '../base/clock.ts';
import { newId } from '../base/ids.ts';
import { type Logger, silentLogger } from '../base/log.ts';
import { systemRandom } from '../base/random.ts';
import type { KuafuClient } from '../kuafu/contract.ts';
import type { NuwaClient } from '../nuwa/contract.ts';
import { chunkServersAt } from './chunk-servers-at.ts';
import { checkChunkBytes, checkOpenMode, checkReplicas } from './client/check-options.ts';
import { clone } from './client/clone.ts';
import { compactFileList, groupVersioned, PARTICIPANTS_MS_MAX, PUBLISH_MS_PER_FILE, packTrees } from './client/compact-file-list.ts';
import type { ClientContext } from './client/context.ts';
import { FileWriter } from './client/file-writer.ts';
import { glob } from './client/glob.ts';
import { HedgedReads } from './client/hedge.ts';
import { WriterLease } from './client/lease.ts';
import { LocalChunks } from './client/local-chunks.ts';
import { LogWriter } from './client/log-writer.ts';
import { connectMasters, MASTER_TIMEOUT_MS } from './client/masters.ts';
import { type OpenedReader, openReader } from './client/open-reader.ts';
import { RandomFile } from './client/random-file.ts';
import { createReadStream, createWriteStream } from './client/streams.ts';
import {
  type ChunkLocation,
  type CloneOptions,
  type FileStat,
  type GlobOptions,
  type NodeSpace,
  type PanguClient,
  PanguError,
  type PanguFile,
  type PanguLog,
  type Publication,
  type Quota,
  type ReadOptions,
  type StreamOptions,
  type Usage,
  type WriteOptions,
} from './contract.ts';
import { checkAttribute } from './core/attributes.ts';
import { NodeFailures } from './core/node-failures.ts';
import { childPath, formatPath, parsePath } from './core/path.ts';
import type { KeptSpace } from './kept-contract.ts';

/** Recycles a buffer from `read` or a read stream. Optional; for callers that move much data and keep no other reference to the buffer. */
export { recycleAttachment as recycleBytes } from '../kuafu/client.ts';
export { adoptLostFiles, findLostFiles, type Skipped } from './client/adopt.ts';
export { type ObjectStore, readChunkObject, type StoredChunk } from './client/chunk-object.ts';
export { entriesOf } from './client/entries-of.ts';
export { fsck } from './client/fsck.ts';
export { type GlobEntry, glob } from './client/glob.ts';
export { type SavedOutcome, saveChunks } from './client/save-chunks.ts';
export { CHUNKS_TO_SAVE, type ChunkToSave } from './core/chunks-to-save.ts';
export { globMatcher } from './core/glob-match.ts';
export { escapeGlob, patternBelow, patternsOfNames } from './core/glob-pattern.ts';
export { pathResource } from './core/resources.ts';

export interface PanguOptions {
  cluster: string;
  kuafu: KuafuClient;
  /** Holds the leases of files open for writing. Without it, another writer may open such a file, which closes it for the first writer. */
  nuwa?: NuwaClient;
  /** The node on which this process runs: first replicas are written there, and reads prefer it. */
  node?: string;
  clock?: Clock;
  log?: Logger;
}

const READDIR_PAGE = 1_000;
const encoder = new TextEncoder();

/**
 * Creates the public client of the file system. It asks masters for names and chunk locations, and exchanges data with chunk servers. It remembers
 * the nodes that recently failed or stalled, and holds a lease in Nuwa on the files that it writes.
 */
export function createPangu({ cluster, kuafu, nuwa, node, clock = systemClock, log = silentLogger }: PanguOptions): PanguClient {
  const chunkServerAt = chunkServersAt(kuafu);
  const context: ClientContext = {
    masters: connectMasters(kuafu, cluster),
    chunkServerAt,
    node,
    clock,
    random: systemRandom,
    log,
    failures: new NodeFailures(),
    slow: new NodeFailures(),
    hedges: new HedgedReads(clock),
    local: new LocalChunks({ node, clock, log, chunkServerAt }),
    writerLease: new WriterLease(nuwa, clock, log),
  };
  return new Client(cluster, context);
}

class Client implements PanguClient {
  readonly cluster: string;
  readonly #context: ClientContext;
  readonly #masters: ClientContext['masters'];

  constructor(cluster: string, context: ClientContext) {
    this.cluster = cluster;
    this.#context = context;
    this.#masters = context.masters;
  }

  async open(path: string, mode: 'r' | 'w' | 'wx' | 'a' | 'r+', options?: WriteOptions & ReadOptions): Promise<PanguFile> {
    checkOpenMode(mode, options?.kind);
    if (mode === 'r') return this.#openReader(path, options);
    if (mode === 'r+') return RandomFile.open(this.#context, this.#path(path), options);
    if (mode !== 'a' && options?.kind === 'random') return RandomFile.create(this.#context, this.#path(path), mode, options);
    if (mode === 'a') return FileWriter.append(this.#context, this.#path(path), options);
    return FileWriter.create(this.#context, this.#path(path), mode, options);
  }

  openLog(path: string, options?: WriteOptions): Promise<PanguLog> {
    return LogWriter.open(this.#context, this.#path(path), options);
  }

  createReadStream(path: string, range?: StreamOptions): Readable {
    return createReadStream(() => this.#openReader(path), range);
  }

  createWriteStream(path: string, options: WriteOptions & { mode?: 'w' | 'wx' | 'a' } = {}): Writable {
    return createWriteStream(() => this.open(path, options.mode ?? 'w', options));
  }

  async readFile(path: string): Promise<Buffer> {
    const file = await this.#openReader(path);
    return file.read(0, file.length);
  }

  async writeFile(path: string, bytes: Uint8Array | string, options: WriteOptions & { mode?: 'w' | 'wx' } = {}): Promise<FileStat> {
    const file = await this.open(path, options.mode ?? 'w', options);
    try {
      await file.write(typeof bytes === 'string' ? Buffer.from(bytes) : bytes);
      return await file.close();
    } catch (error) {
      await file.abort().catch(() => {}); // report the first error
      throw error;
    }
  }

  async stat(path: string): Promise<FileStat> {
    const canonical = this.#path(path);
    return { path: this.#pathWithoutSlash(path), ...(await this.#masters.stat({ path: canonical })) };
  }

  async *readdir(path: string, { after }: { after?: string | undefined } = {}): AsyncIterable<FileStat> {
    const canonical = this.#path(path);
    for (;;) {
      const { entries, more } = await this.#masters.readdir({ path: canonical, after, limit: READDIR_PAGE });
      for (const { name, ...stat } of entries) yield { path: childPath(this.#pathWithoutSlash(path), name), ...stat };
      if (!more) return;
      after = entries.at(-1)!.name;
    }
  }

  async mkdir(path: string, { recursive = false }: { recursive?: boolean } = {}): Promise<void> {
    await this.#masters.mkdir({ requestId: newId(), path: this.#path(path), recursive });
  }

  async clone(from: string | PanguFile, to: string, options?: CloneOptions): Promise<FileStat> {
    const source = typeof from === 'string' ? this.#path(from) : from;
    return { path: this.#pathWithoutSlash(to), ...(await clone(this.#context, source, this.#path(to), options)) };
  }

  async rename(from: string, to: string): Promise<void> {
    await this.#masters.rename({ requestId: newId(), from: this.#path(from), to: this.#path(to) });
  }

  async unlink(path: string, { skipTrash = false }: { skipTrash?: boolean } = {}): Promise<void> {
    await this.#masters.remove({ requestId: newId(), path: this.#path(path), what: 'file', force: false, skipTrash });
  }

  async rm(path: string, options: { recursive?: boolean; force?: boolean; skipTrash?: boolean } = {}): Promise<void> {
    const { recursive = false, force = false, skipTrash = false } = options;
    await this.#masters.remove({ requestId: newId(), path: this.#path(path), what: recursive ? 'tree' : 'one', force, skipTrash });
  }

  async chown(path: string, owner: string): Promise<void> {
    await this.#masters.setOwner({ path: this.#path(path), owner });
  }

  async utimes(path: string, { modifiedAtMs }: { modifiedAtMs: number }): Promise<void> {
    await this.#masters.setTimes({ path: this.#path(path), modifiedAtMs: Math.round(modifiedAtMs) });
  }

  async setChunkBytes(directory: string, chunkBytes: number | null): Promise<void> {
    if (chunkBytes !== null) checkChunkBytes(chunkBytes);
    await this.#masters.setChunkBytes({ path: this.#path(directory), chunkBytes: chunkBytes ?? 0 });
  }

  async setReplicas(path: string, replicas: number): Promise<void> {
    checkReplicas(replicas);
    await this.#masters.setReplicas({ path: this.#path(path), replicas });
  }

  async attributes(path: string): Promise<Map<string, Uint8Array>> {
    const { attributes } = await this.#masters.attributes({ path: this.#path(path) });
    return new Map(attributes.map(({ name, value }) => [name, value]));
  }

  async setAttribute(path: string, name: string, value: Uint8Array | string): Promise<void> {
    const bytes = typeof value === 'string' ? encoder.encode(value) : value;
    checkAttribute(name, bytes);
    await this.#masters.setAttribute({ path: this.#path(path), name, value: new Uint8Array(bytes) });
  }

  async removeAttribute(path: string, name: string): Promise<void> {
    checkAttribute(name, new Uint8Array());
    await this.#masters.removeAttribute({ requestId: newId(), path: this.#path(path), name });
  }

  async setQuota(directory: string, quota: { files?: number; bytes?: number } | null): Promise<void> {
    const { files = null, bytes = null } = quota ?? {};
    if (quota && files === null && bytes === null) throw new PanguError('EINVAL', 'a quota limits files, bytes or both');
    for (const limit of [files, bytes])
      if (limit !== null && !(Number.isSafeInteger(limit) && limit >= 0))
        throw new PanguError('EINVAL', `a quota limit must be a non-negative integer, not ${limit}`);
    await this.#masters.setQuota({ path: this.#path(directory), filesMax: files, bytesMax: bytes });
  }

  async quotas(path: string): Promise<Quota[]> {
    return (await this.#masters.quotasOf({ path: this.#path(path) })).quotas;
  }

  checkQuotas({ repair = false }: { repair?: boolean } = {}): ReturnType<PanguClient['checkQuotas']> {
    return this.#masters.checkQuotas({ repair });
  }

  usage(path: string): Promise<Usage> {
    return this.#masters.usage({ path: this.#path(path) });
  }

  async space(): Promise<NodeSpace[]> {
    return (await this.#masters.space({})).servers;
  }

  async emptyTrash({ user, olderThanMs = 0 }: { user?: string; olderThanMs?: number } = {}): Promise<number> {
    return (await this.#masters.emptyTrash({ user, olderThanMs })).emptied;
  }

  async emptyOwnTrash({ olderThanMs = 0 }: { olderThanMs?: number } = {}): Promise<number> {
    return (await this.#masters.emptyOwnTrash({ olderThanMs })).emptied;
  }

  async trashNeedsEmptying(): Promise<boolean> {
    return (await this.#masters.trashPressure({})).needsEmptying;
  }

  async keptSpace(): Promise<KeptSpace | undefined> {
    return (await this.#masters.keptSpace({})).kept;
  }

  async trashRetentionMs(): Promise<number> {
    return (await this.#masters.trashSettings({})).retentionMs;
  }

  async setTrashRetentionMs(retentionMs: number): Promise<void> {
    await this.#masters.setTrashRetention({ retentionMs });
  }

  glob(pattern: string, options?: GlobOptions): Promise<FileStat[]> {
    return glob(this, pattern, options);
  }

  async locate(path: string): Promise<ChunkLocation[]> {
    const { chunks } = await this.#masters.open({ path: this.#path(path) });
    return chunks.map(({ chunk, offset, length, open, primary, replicas }) => ({
      chunk,
      offset,
      // For a log's open chunk (the only kind with a primary), masters do not know the current length.
      length: open && primary !== undefined ? 0 : length,
      nodes: replicas.map(({ node }) => node),
    }));
  }

  async publish(publishId: string, publications: Publication[], changes: Readonly<Record<string, unknown>> = {}): Promise<void> {
    const wanted = publications.map(({ directory, files, overwrite = false, useTrash = false, ending = '', isTree = false }) => {
      const sources = files.map(({ from, name, version }) => ({ from: this.#path(from), name, version }));
      const unversioned = compactFileList(sources.flatMap(({ version, ...file }) => (version === undefined ? [file] : [])));
      return {
        directory: this.#path(directory),
        files: unversioned,
        versioned: groupVersioned(sources),
        overwrite,
        useTrash,
        ending,
        isTree,
      };
    });
    const count = publications.reduce((sum, { files }) => sum + files.length, 0);
    const timeoutMs = MASTER_TIMEOUT_MS + count * PUBLISH_MS_PER_FILE;
    const plain = wanted.flatMap(({ overwrite, versioned, ending: _, isTree, ...others }) =>
      isTree || overwrite === 'parts' || versioned.length > 0 ? [] : [{ ...others, overwrite }],
    );
    if (plain.length === wanted.length && Object.keys(changes).length === 0) {
      await this.#masters.publish({ publishId, publications: plain }, { timeoutMs });
    } else {
      const trees = wanted.map(({ isTree, versioned }) => (isTree ? versioned.splice(0) : []));
      const attachment = Buffer.from(
        JSON.stringify({ ...changes, ...(wanted.some(({ isTree }) => isTree) && { trees: packTrees(trees) }) }),
      );
      await this.#masters.publishWith({ publishId, publications: wanted }, { attachment, timeoutMs: timeoutMs + PARTICIPANTS_MS_MAX });
    }
  }

  /** Leaves the connections open, because they belong to the Kuafu client. Masters close the files that are still open for writing. */
  close(): Promise<void> {
    this.#context.local.close();
    return this.#context.writerLease.leave();
  }

  #openReader(path: string, options?: ReadOptions): Promise<OpenedReader> {
    return openReader(this.#context, this.#path(path), options);
  }

  /** Validates the path here, so that a bad one fails without a call. Keeps a trailing `/`. */
  #path(path: string): string {
    const { names, directory } = parsePath(path, this.cluster);
    return names.length > 0 && directory ? `${formatPath(names)}/` : formatPath(names);
  }

  #pathWithoutSlash(path: string): string {
    return formatPath(parsePath(path, this.cluster).names);
  }
}
