/**
 * A Procfile has a line `<name>: <command>` for each process of an app. A shell runs the command, so it may have variable assignments and a trailing
 * comment. Any other line is rejected: skipping it would silently leave the app without a process.
 */
export interface Procfile {
  /** Command that runs once for each new version, before the version gets requests. */
  release?: string;
  /** Commands by role, including `web` if the file has it. */
  processes: Readonly<Record<string, string>>;
}

/** Matches the file's name. Ignores case and accepts `.txt`, which Windows and some editors append. */
export const PROCFILE_NAME = /^procfile(\.txt)?$/i;

/** @throws Error that names the line */
export function parseProcfile(text: string): Procfile {
  const found = new Map<string, string>();
  for (const { number, line } of linesOf(text)) {
    const [, name = '', command = ''] = /^([A-Za-z0-9][\w-]{0,39})\s*:\s*(.+)$/.exec(line) ?? [];
    // Role names become parts of host names.
    const role = name.toLowerCase().replaceAll('_', '-');
    const problem = command === '' ? problemOfLine(line) : found.has(role) ? `there is a process ${role} above` : problemOf(command);
    if (problem) throw new Error(`line ${number}, \`${line}\`: ${problem}`);
    found.set(role, command);
  }
  const { release, ...processes } = Object.fromEntries(found);
  return { ...(release === undefined ? {} : { release }), processes };
}

/** Drops comments and empty lines, and joins a line that ends with a backslash to the next. */
function linesOf(text: string): { number: number; line: string }[] {
  // Word processors and web pages produce Unicode spaces, which a shell does not treat as whitespace.
  const plain = text.replaceAll(/[\u00a0\u2000-\u200a\u3000]/g, ' ').replaceAll('\u200b', '');
  const lines: { number: number; line: string }[] = [];
  let isContinued = false;
  for (const [i, written] of plain.split(/\r\n?|\n/).entries()) {
    const line = written.trim();
    if (!isContinued && /^(#|$)/.test(line)) continue;
    if (isContinued) lines.at(-1)!.line += line;
    else lines.push({ number: i + 1, line });
    isContinued = line.endsWith('\\');
    if (isContinued) lines.at(-1)!.line = lines.at(-1)!.line.slice(0, -1);
  }
  return lines;
}

function problemOfLine(line: string): string {
  return /^[\w-]+\s*：/.test(line) ? '： must be written :' : 'this is no process with its command, such as "web: node server.js"';
}

/** Finds mistakes that a shell would silently misread, such as typographic quotes. */
function problemOf(command: string): string | undefined {
  const unquoted = command.replaceAll(/"(?:\\.|[^"\\])*"|'[^']*'/g, '');
  if (unquoted === '' && /\s/.test(command)) return 'leave out the quotes, or the shell looks for one program of this name';
  const [quote] = /[“”„‟‘’]/.exec(unquoted) ?? [];
  if (quote) return `${quote} must be written "`;
  const [dash] = /[–—]/.exec(unquoted) ?? [];
  if (dash) return `${dash} must be written - or --`;
  return command.includes('%PORT%') ? '%PORT% is for Windows only; write $PORT' : undefined;
}
