/**
 * Gives a container its image, and decides what its programs see of the node there.
 *
 *     image/passwd, group     the image's accounts, with the container's user
 *           shared/           mounted at SHARED_IN_IMAGE, with the mount points and links below
 *             libraries/      the node's cache of libraries
 *             containers/ID/  work, task and venv of this container. Links in the image lead here, so paths of the node stay valid
 *             node_modules/   the TypeScript loader
 *             driver/         the libraries of the node's GPU driver
 */

import { existsSync } from 'node:fs';
import { rm, symlink, writeFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { basename, dirname, join } from 'node:path';
import { assertInvariant } from '../../base/assert.ts';
import type { Installer } from '../../libraries/contract.ts';
import { writeAccounts } from '../../sandbox/client.ts';
import type { BatchRequest } from '../batch-contract.ts';
import { type FunctionProgram, FuxiError } from '../contract.ts';
import { isInRegistry } from '../core/images/reference.ts';
import { GPU } from '../core/node/devices.ts';
import { makeReadableDirectory } from '../files/local-files.ts';
import type { RegistryImages } from '../images/registry-images.ts';
import { SHARED_IN_IMAGE, variablesOfImage, WORK_IN_IMAGE } from '../runner/isolation/enter-image.ts';
import { jobAccount } from '../runner/isolation/sandbox.ts';
import type { ImageOfTask, RunnerSandbox } from '../runner/messages.ts';
import { findDriverLibraries } from './driver-libraries.ts';
import { ImageTree } from './image-tree.ts';
import type { Packages } from './packages.ts';
import type { UnpackedImage } from './unpack-image.ts';

/** Each depends on the next. The program esbuild is linked statically, so it runs in any image. */
const LOADER_PACKAGES = ['tsx', 'esbuild', `@esbuild/linux-${process.arch}`];
const INTERPRETERS = {
  python: { program: 'python3', example: 'python:3.12-slim' },
  typescript: { program: 'node', example: 'node:22-slim' },
};

export interface NodeImages {
  registries: RegistryImages;
  librariesDirectory: string;
}

interface ImageOptions extends NodeImages {
  /** The container's. */
  directory: string;
  sandbox: RunnerSandbox;
  packages: Packages;
  signal: AbortSignal;
  installer: Pick<Installer, 'print'>;
}

/** Errors: ProgramNotFound, ConnectionFailed, SecretNotFound, StorageFailed. */
export async function prepareImage(request: BatchRequest, options: ImageOptions): Promise<ImageOfTask> {
  const image = await (isInRegistry(request.image) ? pull(request, options) : options.packages.image(request.image!));
  if (request.program.kind === 'function') await assertCanCall(request.program, image, request.env?.PATH);
  const accountsDirectory = join(options.directory, 'image');
  const shared = join(accountsDirectory, 'shared');
  await rm(accountsDirectory, { recursive: true, force: true });
  const own = join('containers', basename(options.directory));
  for (const name of [own, 'driver']) makeReadableDirectory(join(shared, name));
  for (const name of ['work', 'task']) await symlink(join(WORK_IN_IMAGE, '..', name), join(shared, own, name));
  await writeAccounts(accountsDirectory, jobAccount(options.sandbox, '/tmp'), join(image.root, 'etc'));

  const directories = {
    ...(request.libraries && { libraries: options.librariesDirectory, [`${own}/venv`]: join(options.directory, 'venv') }),
    ...(request.program.kind === 'function' && request.program.language === 'typescript' && loaderDirectories()),
  };
  const driver = request.resources.virtual[GPU] ? await findDriverLibraries() : [];
  const files = Object.fromEntries(driver.map((path) => [`driver/${basename(path)}`, path]));
  for (const name of Object.keys(directories)) makeReadableDirectory(join(shared, name));
  for (const name of Object.keys(files)) await writeFile(join(shared, name), '');
  const mounts = Object.entries({ '.': shared, ...directories, ...files }).map(([name, from]) => ({
    from,
    to: join(SHARED_IN_IMAGE, name),
  }));
  const searched = [variablesOfImage(image).LD_LIBRARY_PATH, `${SHARED_IN_IMAGE}/driver`].filter(Boolean).join(':');
  const environment = driver.length > 0 ? [...image.environment, `LD_LIBRARY_PATH=${searched}`] : image.environment;
  return { ...image, environment, accountsDirectory, mounts };
}

async function pull({ job, image, imageDigest, imageLogin }: BatchRequest, options: ImageOptions): Promise<UnpackedImage> {
  const { registries, installer, signal } = options;
  assertInvariant(imageDigest !== undefined, 'the planner has pinned the image');
  const say = (line: string): void => installer.print(`feitian: ${line}\n`);
  const wanted = { group: job.quotaGroup!, image: image!, login: imageLogin };
  return registries.provide(wanted, imageDigest, say, signal);
}

async function assertCanCall({ language }: FunctionProgram, image: UnpackedImage, ownPath: string | undefined): Promise<void> {
  const { program, example } = INTERPRETERS[language];
  const tree = new ImageTree(image.root);
  const path = ownPath ? `${ownPath}:${variablesOfImage(image).PATH}` : variablesOfImage(image).PATH!;
  for (const name of [program, 'sh']) {
    const candidates = await Promise.all(path.split(':').map((directory) => tree.resolve(join(directory, name))));
    if (!candidates.some(existsSync))
      throw new FuxiError(
        'ProgramNotFound',
        `the function needs ${name}, which is not on the PATH of its image (${path}); add it to the image, or build on one such as ${example}`,
      );
  }
}

function loaderDirectories(): Record<string, string> {
  const directories: Record<string, string> = {};
  let file = import.meta.url;
  for (const name of LOADER_PACKAGES) {
    file = createRequire(file).resolve(`${name}/package.json`);
    directories[`node_modules/${name}`] = dirname(file);
  }
  return directories;
}
