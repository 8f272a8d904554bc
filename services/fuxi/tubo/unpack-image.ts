/**
 * Unpacks an image, so that programs can run in it: the layers from a registry, a tar with a root file system, or one that `docker save` or an OCI
 * tool has written.
 *
 *     root/               the root file system. It never changes, so all containers share it
 *     environment.json    the variables that the image sets
 */
import { readFile, rename, rm, stat, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { z } from 'zod';
import { makeReadableDirectory } from '../files/local-files.ts';
import { environmentOf, findManifest } from '../images/manifest.ts';
import { ACCOUNT_FILES, IMAGE_MOUNTS, SHARED_IN_IMAGE } from '../runner/isolation/enter-image.ts';
import type { ImageOfTask } from '../runner/messages.ts';
import { IMAGE_LIMITS, ImageTree, type TreeOptions } from './image-tree.ts';

export type UnpackedImage = Pick<ImageOfTask, 'id' | 'root' | 'environment'>;

export interface ImageContent {
  /** Tar files, the lowest layer first. */
  layers: AsyncIterable<string> | Iterable<string>;
  environment: string[];
}

interface UnpackedRoot {
  tree: ImageTree;
  environment: string[];
}

/** Increase this when the mount points change, so that a node unpacks its images again. */
export const IMAGE_LAYOUT = 4;

/** Tubo reads such a file for each task. */
const ACCOUNT_FILE_BYTES_MAX = 4 * 2 ** 20;

/**
 * Unpacks an image into the directory `into`. Throws an error that says what is wrong with an invalid image.
 * @param source a tar file, or the layers of a pulled image
 * @param linked directories of the node, whose paths lead to their names in SHARED_IN_IMAGE
 */
export async function unpackImage(source: string | ImageContent, into: string, linked: readonly string[] = []): Promise<void> {
  const { tree, environment } = await (typeof source === 'string' ? unpackRoot(source, into) : unpackLayers(source, into));
  for (const path of linked) await tree.makeLink(path, join(SHARED_IN_IMAGE, basename(path)));
  await writeFile(join(into, 'environment.json'), JSON.stringify(environment));
  // A mount point replaces a link, so these are read first.
  const accounts = await Promise.all(ACCOUNT_FILES.map(async (path) => ({ path, bytes: await readAccountFile(tree, path) })));
  for (const [path, mode] of IMAGE_MOUNTS.directories) await tree.makeDirectory(path, mode);
  for (const path of IMAGE_MOUNTS.files) await tree.makeFile(path);
  for (const { path, bytes } of accounts) await writeFile(await tree.resolve(path), bytes);
}

async function readAccountFile(tree: ImageTree, path: string): Promise<Buffer> {
  const file = await tree.resolve(path);
  const found = await stat(file).catch(() => undefined);
  if (!found?.isFile()) return Buffer.alloc(0);
  if (found.size > ACCOUNT_FILE_BYTES_MAX) throw new Error(`its ${path} has more than ${ACCOUNT_FILE_BYTES_MAX} bytes`);
  return await readFile(file);
}

/** Unpacks only `root/`, without adding mount points. */
export async function unpackRoot(file: string, into: string, options?: TreeOptions): Promise<UnpackedRoot> {
  const [root, archiveDirectory] = [join(into, 'root'), join(into, 'archive')];
  makeReadableDirectory(archiveDirectory);
  const archive = new ImageTree(archiveDirectory, IMAGE_LIMITS, options);
  await archive.add(file);
  const json = async (name: string): Promise<unknown> => {
    try {
      return JSON.parse(await readFile(await archive.resolve(name), 'utf8'));
    } catch {
      return undefined;
    }
  };
  const saved = await findSavedImage(json, process.arch);
  if (!saved) {
    await rename(archiveDirectory, root);
    return { tree: new ImageTree(root, IMAGE_LIMITS, options), environment: [] };
  }
  const layers = await Promise.all(saved.layers.map((layer) => archive.resolve(layer)));
  const unpacked = await unpackLayers({ layers, environment: environmentOf(await json(saved.config)) }, into, options);
  await rm(archiveDirectory, { recursive: true });
  return unpacked;
}

async function unpackLayers({ layers, environment }: ImageContent, into: string, options?: TreeOptions): Promise<UnpackedRoot> {
  makeReadableDirectory(join(into, 'root'));
  const tree = new ImageTree(join(into, 'root'), IMAGE_LIMITS, options);
  for await (const layer of layers) await tree.add(layer);
  return { tree, environment };
}

export async function openImage(directory: string): Promise<Omit<UnpackedImage, 'id'>> {
  return { root: join(directory, 'root'), environment: JSON.parse(await readFile(join(directory, 'environment.json'), 'utf8')) };
}

/** The manifest of a `docker save` or OCI archive: its layers, which are tars of file system changes, and its configuration. */
interface SavedImage {
  /** Files in the archive, the lowest layer first. */
  layers: string[];
  config: string;
}

const dockerSchema = z.array(z.object({ Config: z.string(), Layers: z.array(z.string()) }));

/** Finds the image for this architecture; undefined for a plain root file system. `read` returns an archived file's JSON, if any. Throws if invalid. */
async function findSavedImage(read: (file: string) => Promise<unknown>, arch: string): Promise<SavedImage | undefined> {
  const docker = dockerSchema.safeParse(await read('manifest.json')).data;
  if (docker) {
    const [image, ...others] = docker;
    if (!image || others.length > 0) throw new Error(`it has ${docker.length} images; save one`);
    return { layers: image.Layers, config: image.Config };
  }
  if ((await read('oci-layout')) === undefined) return undefined;
  const { layers, config } = await findManifest(await read('index.json'), arch, (digest) => read(blob(digest)));
  return { layers: layers.map(({ digest }) => blob(digest)), config: blob(config.digest) };
}

const blob = (digest: string): string => `blobs/${digest.replace(':', '/')}`;
