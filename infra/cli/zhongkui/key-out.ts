import { hasCode } from '../../../services/base/errors.ts';
import { writePrivateFile } from '../../../services/zhongkui/client.ts';
import { ZhongkuiError } from '../../../services/zhongkui/contract.ts';

export const FORCE_OPTION = ['--force', 'overwrite the file of --out if it exists'] as const;

export const isStdout = (out: string): boolean => out === '-';

/** Writes a key or token to `--out`. Overwrites only with `force`, as a file may be a key's only copy. Errors: KeyExists, KeyUnsafe (not a file). */
export async function writeKeyOutput(out: string, content: string, force = false): Promise<void> {
  if (isStdout(out)) return void process.stdout.write(content);
  await writePrivateFile(out, content, { fresh: !force }).catch((error: unknown) => {
    if (!hasCode(error, 'KeyExists')) throw error;
    throw new ZhongkuiError('KeyExists', `${out} already exists: choose another file, or overwrite it with --force`);
  });
}
