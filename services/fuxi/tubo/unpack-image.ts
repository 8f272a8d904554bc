/**
 * Unpacks an image, so that commands can run in it: a tar with a root file system, or one that `docker save` or an OCI tool has written.
 *
 *     root/               the root file system. It never changes, so all containers share it
 *     environment.json    the variables that the image sets
 */
import { mkdir, readFile, rename, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import { ACCOUNT_FILES, IMAGE_MOUNTS } from '../runner/enter-image.ts';
import type { ImageOfTask } from '../runner/messages.ts';
import { IMAGE_LIMITS, ImageTree, type TreeOptions } from './image-tree.ts';

export type UnpackedImage = Pick<ImageOfTask, 'root' | 'environment'>;

/** Increase this when the mount points change, so that a node unpacks its images again. */
export const IMAGE_LAYOUT = 3;

/** Tubo reads such a file for each task. */
const ACCOUNT_FILE_BYTES_MAX = 4 * 2 ** 20;

/** Unpacks an image into the empty directory `into`. Throws an error that says what is wrong with an invalid image. */
export async function unpackImage(file: string, into: string): Promise<void> {
  const { tree, environment } = await unpackRoot(file, into);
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
export async function unpackRoot(file: string, into: string, options?: TreeOptions): Promise<{ tree: ImageTree; environment: string[] }> {
  const [root, archiveDirectory] = [join(into, 'root'), join(into, 'archive')];
  await mkdir(archiveDirectory);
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
  const tree = new ImageTree(root, IMAGE_LIMITS, options);
  if (!saved) {
    await rename(archiveDirectory, root);
    return { tree, environment: [] };
  }
  await mkdir(root);
  for (const layer of saved.layers) await tree.add(await archive.resolve(layer));
  const environment = environmentOf(await json(saved.config));
  await rm(archiveDirectory, { recursive: true });
  return { tree, environment };
}

export async function openImage(directory: string): Promise<UnpackedImage> {
  return { root: join(directory, 'root'), environment: JSON.parse(await readFile(join(directory, 'environment.json'), 'utf8')) };
}

/** The manifest of a `docker save` or OCI archive: its layers, which are tars of file system changes, and its configuration. */
interface SavedImage {
  /** Files in the archive, the lowest layer first. */
  layers: string[];
  config: string;
}

const dockerSchema = z.array(z.object({ Config: z.string(), Layers: z.array(z.string()) }));
const blobSchema = z.string().regex(/^[a-z0-9]+:[A-Za-z0-9]+$/);
const descriptorSchema = z.object({ digest: blobSchema, platform: z.object({ os: z.string(), architecture: z.string() }).optional() });
const indexSchema = z.object({ manifests: z.array(descriptorSchema) });
const manifestSchema = z.object({ config: z.object({ digest: blobSchema }), layers: z.array(z.object({ digest: blobSchema })) });
const configSchema = z.object({ config: z.object({ Env: z.array(z.string()).nullish() }).nullish() });

/** OCI's architecture names, where they differ from Node's `process.arch`. */
const ARCHITECTURES: Record<string, string> = { x64: 'amd64', ia32: '386' };

/** Finds the image for this architecture; undefined for a plain root file system. `read` returns an archived file's JSON, if any. Throws if invalid. */
async function findSavedImage(read: (file: string) => Promise<unknown>, arch: string): Promise<SavedImage | undefined> {
  const docker = dockerSchema.safeParse(await read('manifest.json')).data;
  if (docker) {
    const [image, ...others] = docker;
    if (!image || others.length > 0) throw new Error(`it has ${docker.length} images; save one`);
    return { layers: image.Layers, config: image.Config };
  }
  if ((await read('oci-layout')) === undefined) return undefined;
  let next = await read('index.json');
  // An index can name other indexes, one for each name of the image.
  for (let depth = 0; depth < 4; depth++) {
    const manifest = manifestSchema.safeParse(next).data;
    if (manifest) return { layers: manifest.layers.map(({ digest }) => blob(digest)), config: blob(manifest.config.digest) };
    const fitting = indexSchema.safeParse(next).data?.manifests.find(({ platform }) => fits(platform, ARCHITECTURES[arch] ?? arch));
    if (!fitting) break;
    next = await read(blob(fitting.digest));
  }
  throw new Error(`it has no image for Linux on ${ARCHITECTURES[arch] ?? arch}`);
}

const fits = (platform: { os: string; architecture: string } | undefined, architecture: string): boolean =>
  platform === undefined || (platform.os === 'linux' && platform.architecture === architecture);

const blob = (digest: string): string => `blobs/${digest.replace(':', '/')}`;

/** The image's environment variables, such as `PATH=/usr/bin`, except those whose names are invalid in a shell. */
function environmentOf(config: unknown): string[] {
  return (configSchema.parse(config).config?.Env ?? []).filter((variable) => /^[A-Za-z_][A-Za-z0-9_]*=/.test(variable));
}
