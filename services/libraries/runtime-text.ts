import { readFileSync } from 'node:fs';

const texts = new Map<string, string>();

/** A program of `runtime/` as text, because a sandbox's user may be unable to read the file. It is read once: npm may replace it under a running node. */
export function runtimeText(name: string): string {
  if (!texts.has(name)) texts.set(name, readFileSync(new URL(`runtime/${name}`, import.meta.url), 'utf8'));
  return texts.get(name)!;
}
