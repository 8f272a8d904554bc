import { tryOr } from '../../base/errors.ts';
/**
 * Extracts the start command from a Dockerfile's last ENTRYPOINT and CMD, each in exec form (a JSON list) or shell form. All other instructions
 * concern images, which apps don't have.
 */
export function startInDockerfile(text: string): string | undefined {
  const instructions = text
    .split(/\r\n?|\n/)
    .filter((line) => !/^\s*#/.test(line))
    .join('\n')
    .replaceAll(/\\[ \t]*\n/g, ' ')
    .split('\n');
  const last: { ENTRYPOINT?: string | string[]; CMD?: string | string[] } = {};
  for (const line of instructions) {
    const [, name, rest = ''] = /^\s*(FROM|ENTRYPOINT|CMD)\s+(.*\S)\s*$/i.exec(line) ?? [];
    const kind = name?.toUpperCase();
    // Each build stage starts afresh.
    if (kind === 'FROM') last.ENTRYPOINT = last.CMD = undefined;
    else if (kind === 'ENTRYPOINT' || kind === 'CMD') last[kind] = listOf(rest) ?? rest;
  }
  const { ENTRYPOINT: entry, CMD: command } = last;
  // As in Docker, an ENTRYPOINT in shell form ignores CMD.
  if (typeof entry === 'string') return entry;
  const parts = [entry, typeof command === 'string' && entry ? ['sh', '-c', command] : command].filter((part) => part !== undefined);
  return parts.map((part) => (typeof part === 'string' ? part : shellLine(part))).join(' ') || undefined;
}

function listOf(text: string): string[] | undefined {
  const list: unknown = tryOr(() => JSON.parse(text), undefined);
  return Array.isArray(list) && list.every((each) => typeof each === 'string') ? list : undefined;
}

/** Quotes arguments so that a shell reads them back exactly. */
export function shellLine(parts: readonly string[]): string {
  return parts.map((part) => (/^[\w@%+=:,./-]+$/.test(part) ? part : `'${part.replaceAll("'", `'\\''`)}'`)).join(' ');
}
