import { FeitianError } from '../../services/base/errors.ts';
import { parsePath } from '../../services/pangu/core/path.ts';

/** Says where an error came from, and ends by one that nobody catches. */
await Promise.resolve();
try {
  parsePath('no path');
} catch (error) {
  console.log((error as Error).stack);
}
printNames();
throw new Error('nobody catches it');

function printNames(): void {
  // esbuild renames this class, because Pangu's has the same name.
  class PanguError extends FeitianError {}
  const closure = () => {};
  console.log(`class ${new PanguError('Code', 'text').name}, closure "${closure.name}", at ${import.meta.url}`);
  const cooked = (parts: TemplateStringsArray): string => parts[0]!;
  console.log(cooked`… \\é`, '合计 â😀'.match(/[合😀“]/gu)!.join(''));
}
