/** Reads the JSON documents of an image: its index, manifest and configuration. Docker's and OCI's differ only in their media types. */
import { z } from 'zod';

export const MANIFEST_TYPES = [
  'application/vnd.oci.image.index.v1+json',
  'application/vnd.oci.image.manifest.v1+json',
  'application/vnd.docker.distribution.manifest.list.v2+json',
  'application/vnd.docker.distribution.manifest.v2+json',
];
const LAYER_TYPE = /^application\/vnd\.(?:oci\.image\.layer|docker\.image\.rootfs)\.[\w.]*tar(?:[+.](?:gzip|zstd))?$/;
/** An index can name other indexes. */
const INDEX_DEPTH_MAX = 4;
/** OCI's architecture names, where they differ from Node's `process.arch`. */
const ARCHITECTURES: Record<string, string> = { x64: 'amd64', ia32: '386' };
/** The variants that every CPU of amd64 or arm64 can run. */
const BASE_VARIANTS = [undefined, 'v1', 'v8'];

const platformSchema = z.object({ os: z.string(), architecture: z.string(), variant: z.string().optional() });
const descriptorSchema = z.object({
  digest: z.string().regex(/^[a-z0-9]+:[A-Za-z0-9]+$/),
  size: z.int().min(0).default(0),
  mediaType: z.string().optional(),
  platform: platformSchema.optional(),
});
const indexSchema = z.object({ manifests: z.array(descriptorSchema) });
const manifestSchema = z.object({ config: descriptorSchema, layers: z.array(descriptorSchema) });
const configSchema = z.object({ config: z.object({ Env: z.array(z.string()).nullish() }).nullish() });

type Platform = z.output<typeof platformSchema>;
export type Descriptor = z.output<typeof descriptorSchema>;
/** The lowest layer comes first. */
export type ImageManifest = z.output<typeof manifestSchema>;

/** Follows indexes to the manifest for Linux on `arch`, or throws. @param read returns the document with a digest */
export async function findManifest(top: unknown, arch: string, read: (digest: string) => Promise<unknown>): Promise<ImageManifest> {
  let document = top;
  for (let depth = 0; depth < INDEX_DEPTH_MAX; depth++) {
    const manifests = indexSchema.safeParse(document).data?.manifests;
    if (!manifests) break;
    const fitting = manifests.filter(({ platform }) => fits(platform, arch));
    const chosen = fitting.find(({ platform }) => platform && BASE_VARIANTS.includes(platform.variant)) ?? fitting[0];
    if (!chosen)
      throw otherPlatforms(
        manifests.map(({ platform }) => platform!),
        arch,
      );
    document = await read(chosen.digest);
  }
  const manifest = manifestSchema.safeParse(document).data;
  if (!manifest) throw new Error("it has no manifest of OCI or of Docker's schema 2; build it again with a current tool");
  const other = manifest.layers.find(({ mediaType }) => mediaType && !LAYER_TYPE.test(mediaType));
  if (other) throw new Error(`it has a layer of the type ${other.mediaType!.slice(0, 100)}, which is no file system`);
  return manifest;
}

/** An image without an index names its platform only in its configuration. */
export function assertPlatform(config: unknown, arch: string): void {
  const platform = platformSchema.safeParse(config).data;
  if (!fits(platform, arch)) throw otherPlatforms([platform!], arch);
}

/** The image's environment variables, such as `PATH=/usr/bin`, except those whose names are invalid in a shell. */
export const environmentOf = (config: unknown): string[] =>
  (configSchema.parse(config).config?.Env ?? []).filter((variable) => /^[A-Za-z_][A-Za-z0-9_]*=/.test(variable));

const architectureOf = (arch: string): string => ARCHITECTURES[arch] ?? arch;

const fits = (platform: Platform | undefined, arch: string): boolean =>
  platform === undefined || (platform.os === 'linux' && platform.architecture === architectureOf(arch));

function otherPlatforms(platforms: readonly Platform[], arch: string): Error {
  // Attestations have the platform unknown/unknown.
  const names = new Set(platforms.filter(({ os }) => os !== 'unknown').map(({ os, architecture }) => `${os}/${architecture}`));
  const others = names.size > 0 ? `, only for ${[...names].join(', ').slice(0, 200)}` : '';
  return new Error(`it has no image for Linux on ${architectureOf(arch)}${others}; build it with --platform linux/${architectureOf(arch)}`);
}
