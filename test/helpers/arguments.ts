import { type ParseArgsConfig, parseArgs } from 'node:util';

/** Parses the arguments of a program that is started by hand. An unknown option prints the usage and exits with code 2. `--help` also exits. */
export function argumentsOf<const Options extends NonNullable<ParseArgsConfig['options']>>(usage: string, options: Options) {
  try {
    if (!process.argv.slice(2).includes('--help')) return parseArgs({ allowPositionals: true, options });
  } catch (error) {
    console.error(`${(error as Error).message}\n${usage}`);
    process.exit(2);
  }
  console.log(usage);
  process.exit(0);
}
