import { expect, it } from 'vitest';
import { findSharedCopy, type MirrorClaim } from '../../../../../services/fuxi/core/plan/shared-copies.ts';

/** @param copied the tables of `public` that its source has shown */
const mirror = (tables: string, except: string[] = [], copied?: string[], connection = 'shop'): MirrorClaim => ({
  group: 'default',
  program: { kind: 'mirror', connection, schema: 's', tables: [tables], except },
  next: (copied ?? []).map((name) => ({ name: `s.${name}`, source: { schema: 'public', name }, columns: [], excepted: [] })),
  isComplete: copied !== undefined,
});

it.each([
  ['two catalogues', mirror('*', [], ['a', 'b']), mirror('*', [], ['b'], 'crm'), 's.b'],
  ['a catalogue and a pattern', mirror('*', [], ['a', 'b']), mirror('public.*', ['a']), 's.b'],
  ['a catalogue and a pattern of another database', mirror('*', [], ['a']), mirror('public.*', [], undefined, 'crm'), undefined],
  ['one name in two databases', mirror('public.a'), mirror('A', [], undefined, 'crm'), 's.a'],
  ['a name and a pattern', mirror('public.a'), mirror('public.*'), 's.a'],
  ['a name that the other leaves out', mirror('public.a'), mirror('public.*', ['a']), undefined],
  ['equal patterns', mirror('public.*', ['a']), mirror('public.*', ['a']), 's.*'],
  ['patterns that may complement each other', mirror('public.*', ['a*']), mirror('public.*', ['b*']), undefined],
])('finds the shared copy of %s', (_, a, b, shared) => {
  expect([findSharedCopy(a, b), findSharedCopy(b, a)]).toEqual([shared, shared]);
});
