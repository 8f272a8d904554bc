import { isUtf8 } from 'node:buffer';
import { createInterface } from 'node:readline';
import { Writable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { UsageError } from '../../terminal/action.ts';
import { EXIT_INTERRUPTED } from '../../terminal/interrupt.ts';

/** Reads a secret from stdin, without the trailing newline. On a terminal, prompts for it without echo. */
export async function readSecret(question: string, { mayBeEmpty = false } = {}): Promise<string> {
  const text = process.stdin.isTTY ? await promptWithoutEcho(question) : withoutTrailingNewline(decode(await buffer(process.stdin)));
  if (text === '' && !mayBeEmpty) throw new UsageError('there is no value on standard input');
  return text;
}

function decode(bytes: Buffer): string {
  if (!isUtf8(bytes)) throw new UsageError('the value on standard input is not UTF-8; encode it, for example with base64');
  return bytes.toString();
}

const withoutTrailingNewline = (text: string): string => text.replace(/\r?\n$/, '');

/** Prompts without echo: readline echoes to its `output`, which here discards everything. */
async function promptWithoutEcho(question: string): Promise<string> {
  process.stderr.write(question);
  const output = new Writable({ write: (_piece, _encoding, done) => done() });
  const lines = createInterface({ input: process.stdin, output, terminal: true });
  try {
    return await new Promise<string>((resolve) => {
      lines.question('', resolve);
      lines.once('close', () => resolve(''));
      // In raw mode the terminal sends Ctrl-C as a character, not as a signal.
      lines.once('SIGINT', () => {
        process.stderr.write('\n');
        process.exit(EXIT_INTERRUPTED);
      });
    });
  } finally {
    lines.close();
    process.stderr.write('\n');
  }
}
