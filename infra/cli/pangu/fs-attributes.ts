import type { Command } from 'commander';
import { PanguError } from '../../../services/pangu/contract.ts';
import { onPangu, withPangu } from '../../connect/cluster.ts';
import { UsageError } from '../../terminal/action.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { sanitizeLine } from '../../terminal/sanitize.ts';
import { writeOut } from '../../terminal/stdio.ts';
import { formatCount } from '../../terminal/units.ts';
import { verb } from '../shared/verb.ts';
import { formatAttribute } from './file-view.ts';
import { expandGlob, walkEntries } from './pangu-paths.ts';

const OWNER_BYTES_MAX = 255;

/** `feitian fs chown` and `attr`: owners and extended attributes. */
export function registerAttributes(fs: Command): void {
  verb(fs, 'chown <owner> <paths...>', 'change the owner of files and directories', 'feitian fs chown -R user/alice /home/alice')
    .option('-R, --recursive', 'also everything below directories')
    .answer(chown, ({ changed }) => `${formatCount(changed)} changed`);

  const attributes = fs.command('attr').description('extended attributes: names of up to 255 bytes with values of up to 4 KiB');

  verb(attributes, 'ls <path>', 'list all attributes of a file or directory', 'feitian fs attr ls /books/big.txt').run(
    onPangu,
    async (pangu, path: string) => Object.fromEntries([...(await pangu.attributes(path))].map(formatAttribute)),
    (found) =>
      Object.entries(found)
        .map(([name, value]) => `${sanitizeLine(name)} = ${sanitizeLine(value)}`)
        .join('\n'),
  );

  verb(
    attributes,
    'get <path> <name>',
    'print the value of an attribute, byte for byte',
    'feitian fs attr get /books/big.txt user.language',
  ).run(onPangu, async (pangu, path: string, name: string, { json }: VerbOptions) => {
    const value = (await pangu.attributes(path)).get(name);
    if (!value) throw new PanguError('ENODATA', `${path} has no attribute "${name}"`);
    if (json) return { path, name, value: formatAttribute([name, value])[1] };
    await writeOut(value);
    return undefined;
  });

  verb(attributes, 'set <path> <assignment>', 'set an attribute', 'feitian fs attr set /books/big.txt user.language=zh').answer(
    async (path: string, assignment: string, { dir }: VerbOptions) => {
      const at = assignment.indexOf('=');
      if (at < 1) throw new UsageError(`${assignment} is not <name>=<value>`);
      const [name, value] = [assignment.slice(0, at), assignment.slice(at + 1)];
      await withPangu(dir, (pangu) => pangu.setAttribute(path, name, value));
      return { path, name, value };
    },
  );

  verb(attributes, 'rm <paths...>', 'remove an attribute: <path…> <name>', 'feitian fs attr rm /books/big.txt user.language').answer(
    async (args: string[], { dir }: VerbOptions) => {
      if (args.length < 2) throw new UsageError('give at least one path, then the name of the attribute');
      const name = args.at(-1)!;
      await withPangu(dir, async (pangu) => {
        const found = (await Promise.all(args.slice(0, -1).map((path) => expandGlob(pangu, path)))).flat();
        for (const { path } of found) await pangu.removeAttribute(path, name);
      });
      return { removed: name };
    },
  );
}

async function chown(owner: string, paths: string[], { dir, recursive = false }: VerbOptions & { recursive?: boolean }) {
  if (owner === '' || Buffer.byteLength(owner) > OWNER_BYTES_MAX)
    throw new UsageError(`the name of an owner must have 1 to ${OWNER_BYTES_MAX} bytes`);
  return await withPangu(dir, async (pangu) => {
    let changed = 0;
    for await (const { path } of walkEntries(pangu, paths, recursive)) {
      await pangu.chown(path, owner);
      changed++;
    }
    return { owner, changed };
  });
}
