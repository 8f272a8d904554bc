import type { Refusal } from '../../services/fuxi/core/document/refusals.ts';
import { markdownTable } from './commands.ts';

/** Formats one part of the table of features that refuse each other. */
export const describeRefusals = (refusals: readonly Refusal<never>[]): string =>
  markdownTable(
    ['refused', 'with', 'message'],
    refusals.map(([refused, together, why]) => [
      refused.map(({ label }) => label).join(', '),
      together.label,
      why.replace(/"?<(\w+)>"?/g, 'the $1'),
    ]),
  );
