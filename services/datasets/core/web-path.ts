import { shellWord } from '../../base/shell-words.ts';

/** What to do about an input on the web, which has no version that a job could check. Undefined for other paths. */
export function webAdvice(path: unknown, root = '/'): string | undefined {
  if (typeof path !== 'string' || !/^https?:\/\//i.test(path)) return undefined;
  const name = /\/\/[^/]+\/(?:[^?#]*\/)?(\w[\w.-]*)(?:[?#].*)?$/.exec(path)?.[1] ?? 'download';
  return `files on the web can't be read directly. Copy it into the cluster, and name ${root}${name} instead: curl -fL -o ${name} ${shellWord(path)} && feitian fs put ${name} /`;
}
