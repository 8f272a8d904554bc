/** Pulls an image by its digest: downloads the layers that the node lacks, and lists their files for unpacking. */
import { rm } from 'node:fs/promises';
import { inParallelUntilFailure } from '../../base/in-parallel.ts';
import { sum } from '../../base/sum.ts';
import { formatBytes, quantity } from '../../base/units.ts';
import { IMAGE_LIMITS } from '../tubo/image-tree.ts';
import type { ImageContent } from '../tubo/unpack-image.ts';
import { assertPlatform, type Descriptor, environmentOf, findManifest } from './manifest.ts';
import { hasDigest, type Repository } from './repository.ts';

/** As many as Docker downloads at once. */
const LAYERS_AT_ONCE = 3;
const PROGRESS_MS = 5_000;

interface PullOptions {
  repository: Repository;
  /** Returns the file of a layer, which `create` writes if the cache lacks it. */
  cached(layer: Descriptor, create: (file: string) => Promise<void>): Promise<string>;
  say(line: string): void;
}

export async function pullImage(digest: string, { repository, cached, say }: PullOptions): Promise<ImageContent> {
  const readManifest = (each: string): Promise<unknown> => repository.readJson('manifests', each);
  const manifest = await findManifest(await readManifest(digest), process.arch, readManifest);
  const config = await repository.readJson('blobs', manifest.config.digest);
  assertPlatform(config, process.arch);
  const { layers } = manifest;
  const total = sum(layers.map(({ size }) => size));
  if (total > IMAGE_LIMITS.bytes) throw new Error(`its layers have more than ${formatBytes(IMAGE_LIMITS.bytes)}`);

  const present = new Map<Descriptor, number>();
  const fileOf = (layer: Descriptor): Promise<string> =>
    cached(layer, (file) => repository.download(layer, file, (bytes) => present.set(layer, bytes)));
  say(`the image has ${quantity(layers.length, 'layer')} with ${formatBytes(total)}`);
  const timer = setInterval(() => {
    const bytes = sum([...present.values()]);
    if (bytes < total) say(`downloaded ${formatBytes(bytes)} of ${formatBytes(total)}`);
  }, PROGRESS_MS);
  await inParallelUntilFailure(layers, LAYERS_AT_ONCE, async (layer) => {
    const file = await fileOf(layer);
    // A layer from the cache may have been damaged on the disk.
    if (!present.has(layer) && !(await hasDigest(file, layer.digest))) await rm(file, { force: true });
    present.set(layer, layer.size);
  }).finally(() => clearInterval(timer));

  async function* files(): AsyncIterable<string> {
    for (const [index, layer] of layers.entries()) {
      say(`unpacking layer ${index + 1} of ${layers.length}, ${formatBytes(layer.size)}`);
      yield await fileOf(layer);
    }
  }
  return { layers: files(), environment: environmentOf(config) };
}
