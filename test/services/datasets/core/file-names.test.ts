import { expect, test } from 'vitest';
import { bytesOfName, textOfName } from '../../../../services/datasets/core/file-names.ts';

test.each<[string, Uint8Array]>([
  ['ASCII', Buffer.from('a b"\n\\.txt')],
  ['UTF-8', Buffer.from('飞天 🚀 é')],
  ['a byte-order mark', Buffer.from('\ufeffa')],
  ['Latin-1', Buffer.from('caf\xe9', 'latin1')],
  ['all other bytes', Uint8Array.from({ length: 255 }, (_, i) => i + 1)],
  ['UTF-8 beside other bytes', Buffer.concat([Buffer.from('飞🚀'), Buffer.of(0xff)])],
])('a name in %s stays as it is, also in JSON', (_, name) => {
  const text: string = JSON.parse(Buffer.from(JSON.stringify(textOfName(name))).toString());
  expect(Buffer.from(bytesOfName(text))).toEqual(Buffer.from(name));
});
