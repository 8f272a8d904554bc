/** Feitian's own nftables tables. Each is named `feitian-<hash of its owner's directory>-<key>`. No other table is ever changed. */
import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { promisify } from 'node:util';

/** How often a table is written again. A reload of the host's firewall may have flushed it, and a name may have a new address. */
export const REFRESH_MS = 10_000;

const prefixOf = (directory: string): string => `feitian-${createHash('sha256').update(directory).digest('hex').slice(0, 16)}-`;
/** Adding the table first keeps the deletion from failing. */
const deletion = (name: string): string => `add table inet ${name}\ndelete table inet ${name}\n`;

/** Does not use `runProgram`, which refuses to work while its process stops. */
async function nft(...args: string[]): Promise<string> {
  try {
    return (await promisify(execFile)('nft', args, { env: { PATH: `${process.env.PATH}:/usr/sbin:/sbin` }, timeout: 60_000 })).stdout;
  } catch (cause) {
    const { code, stderr } = cause as { code?: unknown; stderr?: string };
    const why = code === 'ENOENT' ? 'is not installed (on Debian: the package nftables)' : `failed: ${stderr?.split('\n')[0] || code}`;
    throw new Error(`nft ${why}`, { cause });
  }
}

const tableNames = async (): Promise<string[]> => (await nft('list tables')).match(/(?<=^table inet )feitian-[\da-f]{16}-\w+$/gm) ?? [];

/** Creates or replaces a table atomically. */
export async function writeTable(directory: string, key: string, chains: string): Promise<void> {
  const name = prefixOf(directory) + key;
  // Linux limits one argument to 128 KiB, so each line is its own.
  await nft(...`${deletion(name)}table inet ${name} {\n${chains}\n}`.split(/(?<=\n)/));
}

/** Throws unless the kernel would accept these chains. Changes nothing. */
export async function checkChains(chains: string): Promise<void> {
  await nft('--check', `table inet feitian-check {\n${chains}\n}`);
}

/** Removes the tables of these directories, or those with this key, `except` that of one directory. */
export async function removeTables(of: { directories: readonly string[] } | { key: string; except?: string }): Promise<void> {
  if (process.getuid?.() !== 0) return;
  const listed = await tableNames().catch(() => []); // without nftables, there are none
  const names = listed.filter((name) =>
    'key' in of
      ? name.endsWith(`-${of.key}`) && !(of.except && name.startsWith(prefixOf(of.except)))
      : of.directories.some((directory) => name.startsWith(prefixOf(directory))),
  );
  if (names.length > 0) await nft(names.map(deletion).join(''));
}

export async function hasTable(directory: string, key: string): Promise<boolean> {
  return (await tableNames()).includes(prefixOf(directory) + key);
}

export async function removeTable(directory: string, key: string): Promise<void> {
  await nft(deletion(prefixOf(directory) + key));
}

/** Removes the tables with this key whose rules contain one of the texts. @returns whether there were any */
export async function removeTablesWith(key: string, texts: readonly string[]): Promise<boolean> {
  const found: string[] = [];
  for (const name of (await tableNames()).filter((each) => each.endsWith(`-${key}`))) {
    const rules = await nft(`list table inet ${name}`);
    if (texts.some((text) => rules.includes(text))) found.push(name);
  }
  if (found.length > 0) await nft(found.map(deletion).join(''));
  return found.length > 0;
}
