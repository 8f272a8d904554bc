import { type Path, pathConflictOf } from './path.ts';
import type { Placeholders } from './placeholders.ts';
import { ExpressionReader } from './reader.ts';

/** Parses DynamoDB's list of attributes to return, such as `a, b.c[0]`. Overlapping paths are an error: `note` records it, `finish` throws it. */
export function parseProjection(text: string, placeholders: Placeholders): Path[] {
  const reader = new ExpressionReader('ProjectionExpression', text, placeholders);
  const paths = reader.commaList(() => reader.path());
  reader.note(pathConflictOf(paths));
  reader.finish();
  return paths;
}
