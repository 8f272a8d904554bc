import picocolors from 'picocolors';
import { widthOf } from '../../../services/base/columns.ts';
import { formatMs } from '../../terminal/units.ts';

const NAME_WIDTH = 22;

/** Prints the output of the demo. Only plain lines, so that it looks the same in a terminal and in a log. Colours are optional. */
export class Screen {
  readonly colors: ReturnType<typeof picocolors.createColors>;

  constructor(color: boolean) {
    this.colors = picocolors.createColors(color && picocolors.isColorSupported && process.stdout.isTTY === true);
  }

  line(text = ''): void {
    process.stdout.write(`${text}\n`);
  }

  title(text: string): void {
    this.line(`\n${this.colors.bold(text)}`);
  }

  done(name: string, ms: number, detail = ''): void {
    const { green, dim } = this.colors;
    const padded = name + ' '.repeat(Math.max(1, NAME_WIDTH - widthOf(name)));
    this.line(`  ${green('✓')} ${padded}${dim(formatMs(ms).padStart(9))}${detail ? `  ${detail}` : ''}`);
  }

  /** Prints an optional part of the demo that is missing. */
  leftOut(name: string, detail = ''): void {
    const { yellow, dim } = this.colors;
    this.line(`  ${yellow('–')} ${name.padEnd(NAME_WIDTH)}${''.padStart(9)}  ${dim(detail)}`);
  }

  fact(name: string, text: string): void {
    this.line(`  ${name.padEnd(9)} ${text}`);
  }

  warning(text: string): string {
    return `  ${this.colors.yellow('!')} ${text}`;
  }

  fail(text: string): void {
    process.stderr.write(`\n${this.colors.red('✗')} ${text}\n`);
  }
}
