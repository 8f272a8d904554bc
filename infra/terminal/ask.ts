import { createInterface } from 'node:readline/promises';

/** Prompts the user. @returns the answer in lowercase, or undefined if there is no terminal */
export async function ask(question: string): Promise<string | undefined> {
  if (!process.stdin.isTTY || !process.stderr.isTTY) return undefined;
  const lines = createInterface({ input: process.stdin, output: process.stderr });
  const closed = new Promise<string>((resolve) => lines.once('close', () => resolve('')));
  const answer = await Promise.race([lines.question(`feitian: ${question} `), closed]).catch(() => '');
  lines.close();
  return answer.trim().toLowerCase();
}
