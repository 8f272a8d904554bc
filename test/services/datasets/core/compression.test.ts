import { gzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { detectCompression } from '../../../../services/datasets/core/compression.ts';

const encoded = (text: string): Buffer => Buffer.from(text, 'base64');

/** What `tar` puts before the first file, here `t.txt`. */
function tar(): Buffer {
  const header = Buffer.alloc(512);
  header.write('t.txt');
  header.write('0000644\x000000000\x000000000\x0000000000010\x0000000000000\x00', 100, 'latin1');
  header.write('        0', 148);
  const sum = header.reduce((all, byte) => all + byte, 0);
  header.write(`${sum.toString(8).padStart(6, '0')}\0 `, 148, 'latin1');
  return Buffer.concat([header, Buffer.from('one\ntwo\n')]);
}

/** The lines `one` and `two`, packed by the usual programs. */
test.each<[string, Buffer]>([
  ['gzip', gzipSync('one\ntwo\n')],
  ['zstd', encoded('KLUv/SQIQQAAb25lCnR3bwrmpg5A')],
  ['bzip2', encoded('QlpoOTFBWSZTWacUK3cAAALBgAAQAgGEgCAAIYAMAjj1G4u5IpwoSFOKFbuA')],
  ['packed with xz', encoded('/Td6WFoAAATm1rRGAgAhARYAAAB0L+WjAQAHb25lCnR3bwoAUauer1d1cEkAASAIuxnZux+2830BAAAAAARZWg==')],
  ['packed with lzma', encoded('XQAAgAD//////////wA3m4jM9sZgMdka6wv//2hIAAA=')],
  ['packed with zip, as a spreadsheet in .xlsx is too', encoded('UEsDBAoAAAAAAIGoll3mC7oSCAAAAAgAAAAFABwAdC50eHRVVAkA')],
  ['packed with lz4', encoded('BCJNGGRApwgAAIBvbmUKdHdvCgAAAAAnAcSD')],
  ['packed with lz4', encoded('AiFMGAkAAACAb25lCnR3bwo=')],
  ['packed with Snappy', Buffer.from('\xff\x06\x00\x00sNaPpY\x01\x0c\x00\x00', 'latin1')],
  ['packed with compress', Buffer.from('1f9d906fdc94a141', 'hex')],
  ['packed with 7-Zip', Buffer.from('377abcaf271c0004', 'hex')],
  ['packed with RAR', Buffer.from('Rar!\x1a\x07\x01\x00', 'latin1')],
  ['a tar archive', tar()],
  ['a Parquet file', Buffer.from('PAR1\x15\x04\x15\x10', 'latin1')],
])('a file is recognised by its first bytes, whatever its name is: %s', (expected, file) => {
  for (const name of ['/in/part-00000', '/in/data.gz', '/in/data.csv']) {
    const compression = detectCompression(name, file);
    expect(compression?.kind === 'other' ? compression.what : compression?.kind).toBe(expected);
  }
});

test.each([
  ['that is called .gz', 'one\ntwo\n'],
  ['about packed files', 'BZh91AY&SY is how a file of bzip2 begins, PK that of zip'],
  ['that begins like a Parquet file', 'PAR1,PAR2\n1,2\n'],
  ['about orchids', 'ORCHIDS\nvanilla\n'],
  ['with the separators of Hive', 'one\x01two\x02three\n'],
  ['in colours', '\x1b[31mred\x1b[0m\x07\n'],
  ['of a terminal from before UTF-8', Buffer.from('caf\xe9\n', 'latin1')],
  ['as long as the header of an archive', '0000 '.repeat(1_000)],
  ['in UTF-16, which is refused by its own name', Buffer.from('\ufeffone\n', 'utf16le')],
  ['without a byte', ''],
])('a text %s stays text', (_, text) => {
  for (const name of ['/in/text', '/in/text.gz', '/in/text.Z']) expect(detectCompression(name, Buffer.from(text))).toBeUndefined();
});

test('a file that is called packed is no text if it has the bytes of none', () => {
  const ofHadoop = Buffer.from('0000000800000009081c6f6e650a74776f0a', 'hex');
  for (const file of [ofHadoop, Buffer.alloc(4_096)]) {
    expect(detectCompression('/in/part-0.snappy', file)).toMatchObject({ what: 'damaged, or packed in an unknown format' });
    expect(detectCompression('/in/part-0', file)).toBeUndefined();
  }
});
