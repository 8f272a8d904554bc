/** Parses the name of an image in a registry as Docker does, but requires a tag or a digest. So a mistyped file name is never pulled. */

export interface ImageReference {
  /** The registry's host, with its port if the name has one. */
  host: string;
  repository: string;
  /** The digest if the name has one, and otherwise the tag. */
  version: string;
}

export const DIGEST = /^sha256:[a-f0-9]{64}$/;
const NAME = /^([^@]{1,255}?)(?::(\w[\w.-]{0,127}))?(?:@(sha256:[a-f0-9]{64}))?$/;
const HOST = /^(?:[a-z0-9][a-z0-9.-]*|\[[a-f0-9:]+\])(?::\d{1,5})?$/i;
const COMPONENT = /^[a-z0-9]+(?:(?:\.|__?|-+)[a-z0-9]+)*$/;
const DOCKER_HUB = { names: ['docker.io', 'index.docker.io'], host: 'registry-1.docker.io' };

/** Undefined for any other text, such as a path. */
export function parseReference(text: string): ImageReference | undefined {
  const [, name = '', tag, digest] = NAME.exec(text) ?? [];
  const version = digest ?? tag;
  const path = name.split('/');
  const host = path.length > 1 && /[.:A-Z]|^localhost$/.test(path[0]!) ? path.shift()! : DOCKER_HUB.names[0]!;
  if (!version || !HOST.test(host) || !path.every((component) => COMPONENT.test(component))) return undefined;
  if (!DOCKER_HUB.names.includes(host)) return { host, repository: path.join('/'), version };
  return { host: DOCKER_HUB.host, repository: (path.length === 1 ? ['library', ...path] : path).join('/'), version };
}

export const isInRegistry = (image: string | undefined): boolean => image !== undefined && parseReference(image) !== undefined;

/** The Pangu path of a task's image, if that is a tar file. */
export const imageFileOf = (image: string | undefined): string | undefined => (isInRegistry(image) ? undefined : image);
