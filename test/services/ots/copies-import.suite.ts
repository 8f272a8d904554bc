import { gzipSync } from 'node:zlib';
import type { ImportTableInput } from '@aws-sdk/client-dynamodb';
import { sql } from 'drizzle-orm';
import { beforeEach, expect, test } from 'vitest';
import { armFaultPoint } from '../../../services/base/fault-points.ts';
import { KuafuError } from '../../../services/kuafu/contract.ts';
import { BUCKET, type Copies, definitionOf } from './copies-under-test.ts';

const line = (id: string, v = 0): string => `${JSON.stringify({ Item: { id: { S: id }, v: { N: String(v) } } })}\n`;
const lines = (count: number): string => Array.from({ length: count }, (_, i) => line(`i${i}`, i)).join('');

/** One frame of zstd with one block that is stored as it is. */
function zstd(text: string): Buffer {
  const bytes = Buffer.from(text);
  const head = Buffer.from('28b52ffd0038000000', 'hex');
  head.writeUIntLE((bytes.length << 3) | 1, 6, 3);
  return Buffer.concat([head, bytes]);
}

const CSV = 'id,name,note\n1,Zoë,"a, ""b""\nc"\n2,007,\n';
const CSV_ITEMS = [
  { id: { N: '1' }, name: { S: 'Zoë' }, note: { S: 'a, "b"\nc' } },
  { id: { N: '2' }, name: { S: '007' } },
];

export function importSuite(get: () => Copies): void {
  let c: Copies;
  let count = 0;
  beforeEach(() => {
    c = get();
  });

  /** Does what the workflow does, also after a failure. */
  async function imported(content: string | Buffer, more: (name: string) => Partial<ImportTableInput> = () => ({})) {
    const name = `in-${++count}`;
    await c.put(`${name}/f`, content);
    const { task, describe } = await c.startImport(name, `${name}/`, more(name));
    const { message } = await c.work('import', { task }).catch(async (error) => {
      expect(error).toMatchObject({ code: 'WorkFailed' });
      await c.abandon('import', task, false, error.reason);
      return { message: error.reason as string };
    });
    const items = (await exists(name)) ? await c.scan(name) : undefined;
    return { ...(await describe()), message, items: items?.sort((a, b) => (JSON.stringify(a.id) < JSON.stringify(b.id) ? -1 : 1)) };
  }
  const exists = async (name: string): Promise<boolean> => (await c.front.store.findTable(name)) !== undefined;
  const csv = (name: string): Partial<ImportTableInput> => ({ InputFormat: 'CSV', TableCreationParameters: definitionOf(name, 'N') });

  test.each([
    ['plain', lines(3)],
    ['with a byte-order mark, CRLF, blank lines and no last line end', `\ufeff${lines(3).trim().replaceAll('\n', '\r\n\r\n')}`],
    ['in UTF-16', Buffer.from(`\ufeff${lines(3)}`, 'utf16le')],
    ['in two members of gzip', Buffer.concat([gzipSync(lines(3).slice(0, 50)), gzipSync(lines(3).slice(50))])],
    ['in zstd', zstd(lines(3))],
  ])('reads JSON %s', async (_, content) => {
    const { items, ...rest } = await imported(content);
    expect(rest).toMatchObject({ ImportStatus: 'COMPLETED', ProcessedItemCount: 3, ImportedItemCount: 3, ErrorCount: 0 });
    expect(items).toEqual([0, 1, 2].map((i) => ({ id: { S: `i${i}` }, v: { N: `${i}` } })));
  });

  test.each([
    ['plain', CSV, ''],
    ['as Excel saves it', '\ufeffid,name,note,\r\n1,Zoë,"a, ""b""\nc",\r\n,,,\r\n2,007,,\r\n', ''],
    ['with semicolons', 'sep=;\nid;name;note\n1;Zoë;"a, ""b""\nc"\n2;007;', '";" separates the cells'],
    ['below a title', `People\n\n${CSV}`, '1 line above the names of the columns left out'],
    ['in UTF-16 with tabs', Buffer.from('\ufeffid\tname\tnote\r\n1\tZoë\t"a, ""b""\nc"\r\n2\t007\t\r\n', 'utf16le'), '"\\t" separates'],
    ['in gzip', gzipSync(CSV), ''],
  ])('reads CSV %s, and says what it has guessed', async (_, content, note) => {
    const { items, ImportStatus, message } = await imported(content, csv);
    expect({ items, ImportStatus }).toEqual({ items: CSV_ITEMS, ImportStatus: 'COMPLETED' });
    expect(message).toEqual(note ? expect.stringContaining(note) : expect.not.stringContaining('\n'));
  });

  test('takes names and delimiter of CSV from the request, and fills the indexes', async () => {
    const { items, TableArn } = await imported('a:5\nb:\n', (name) => ({
      InputFormat: 'CSV',
      InputFormatOptions: { Csv: { Delimiter: ':', HeaderList: ['id', 'n'] } },
      TableCreationParameters: {
        ...definitionOf(name),
        AttributeDefinitions: [...definitionOf(name).AttributeDefinitions!, { AttributeName: 'n', AttributeType: 'N' }],
        GlobalSecondaryIndexes: [
          { IndexName: 'by-n', KeySchema: [{ AttributeName: 'n', KeyType: 'HASH' }], Projection: { ProjectionType: 'ALL' } },
        ],
      },
    }));
    expect(items).toEqual([{ id: { S: 'a' }, n: { N: '5' } }, { id: { S: 'b' } }]);
    expect((await c.client.scan({ TableName: TableArn, IndexName: 'by-n' })).Items).toEqual([items![0]]);
  });

  test('counts the lines that are no items, names the first, and keeps the others', async () => {
    const bad = [
      '{',
      '{"id":"x"}',
      '{"Item":{"v":{"N":"1"}}}',
      '{"Item":{"id":{"S":"x"},"v":{"N":"\\u0000"}}}',
      line('x'.repeat(500_000)).trim(),
    ];
    const content = [
      `${line('a')}\n${bad.join('\n')}\n`,
      Buffer.from(line('é'), 'latin1'),
      Buffer.alloc(33 * 2 ** 20, 'x'),
      `\n${'null\n'.repeat(5)}${line('a', 2)}`,
    ];
    const result = await imported(gzipSync(Buffer.concat(content.map((each) => Buffer.from(each))), { level: 1 }));
    expect(result).toMatchObject({ ImportStatus: 'FAILED', FailureCode: 'ItemValidationError', FailureMessage: result.message });
    expect(result).toMatchObject({ ProcessedItemCount: 14, ImportedItemCount: 1, ErrorCount: 12, items: [{ v: { N: '2' } }] });
    for (const part of [
      `oss://${BUCKET}/in-${count}/f, line 3: it is not JSON`,
      'line 4: it does not have the form',
      'line 5: One or more parameter values were invalid: Missing the key id',
      'line 6: The parameter cannot be converted to a numeric value',
      'line 7: Item size has exceeded',
      'line 8: it is not UTF-8',
      'line 9: it is longer than 32 MiB',
      'and 2 more',
      `1 item replaced an earlier item with the same key:\n  oss://${BUCKET}/in-${count}/f, line 15: {"id":{"S":"a"}}`,
    ])
      expect(result.message).toContain(part);
  });

  test('names the rows of CSV that are no items', async () => {
    const { message, items } = await imported(Buffer.from('id,name\n1,a\n2,b\n3\nx,c\nid,name\n4,é\n5,e\n6,"f\n', 'latin1'), csv);
    expect(items).toHaveLength(3);
    for (const part of [
      'row 4: it has 1 cell',
      'row 5: The parameter',
      'row 6: it repeats',
      'row 7: it is not UTF-8',
      'row 9: a quote is opened',
    ])
      expect(message).toContain(part);
  });

  test.each([
    ['gzip that is cut off', gzipSync(lines(2_000)).subarray(0, -100), 'damaged or cut off', undefined],
    ['zstd that is cut off', zstd(lines(9)).subarray(0, -50), 'damaged or cut off', undefined],
    ['a zip archive', Buffer.from('504b030400000000', 'hex'), 'packed with zip', undefined],
    ['only lines that are no items', CSV, 'no item of 1 file could be imported', undefined],
    ['CSV without the key', 'ID,name\n1,a\n', 'no column has the name of the key, "id". The columns are ["ID","name"]', csv],
    ['CSV with a name twice', 'id,a,a\n1,b,c\n', 'two columns have the name "a"', csv],
    ['CSV with a quote that is never closed', 'id,a\n1,b\n2,"c\n3,d\n', 'row 3 runs over several lines', csv],
    ['CSV with two stray quotes', 'id,a\n1,b\n2,"c\n3,d\n4,"e"\n5,f\n', 'row 3 runs over several lines', csv],
    ['CSV with an endless row', gzipSync(`id,a\n1,b\n2,"${'x'.repeat(5e6)}`), 'row 3 is far longer than an item can be', csv],
  ])('of %s fails and leaves no table', async (_, content, cause, more) => {
    const failed = { ImportStatus: 'FAILED', FailureMessage: expect.stringContaining(cause), ImportedItemCount: 0, items: undefined };
    expect(await imported(content, more)).toMatchObject(failed);
  });

  test('gives the same table and counts when steps run twice, on other frontends, or break off', async () => {
    await c.put('again/1.gz', gzipSync(`${lines(40)}bad\n`));
    await c.put('again/2', `bad\n${line('i7', -1)}${line('last')}`);
    const { task, describe } = await c.startImport('again', 'again/');
    await c.put('again/3-later', line('later'));
    const read = () => Promise.reject(new KuafuError('Unavailable', 'no connection'));
    const cutOff = { ...c.front, kuafu: { service: () => ({ ...c.objects, read }) } as never, store: { ...c.front.store } };
    let { cursor, objects: counted } = await c.step('import', task, 6);
    expect(await c.step('import', task, 6, { front: cutOff })).toMatchObject({ obstacle: expect.stringContaining('no connection') });
    armFaultPoint('ots.write.items-stored', () => {
      throw new Error('the front dies');
    });
    await expect(c.step('import', task, 6)).rejects.toThrow('the front dies');
    await expect(c.client.scan({ TableName: 'again' })).rejects.toMatchObject({ name: 'ResourceNotFoundException' });
    const other = await c.anotherFront();
    while ((await describe()).ProcessedItemCount! < 44) {
      const [step] = await Promise.all([c.front, other.front].map((front, i) => c.step('import', task, 4 + i, { front, cursor })));
      [cursor, counted] = [step!.cursor, counted + step!.objects];
    }
    await other.close();
    const last = await c.step('import', task, 6, { cursor }).catch(() => ({ objects: 0 }));
    expect(counted + last.objects).toBe(44);
    await expect(c.work('import', { task })).rejects.toThrow('again has 41 items from 2 files');
    expect(await describe()).toMatchObject({ ProcessedItemCount: 44, ImportedItemCount: 41, ErrorCount: 2 });
    expect((await c.client.describeTable({ TableName: 'again' })).Table).toMatchObject({ TableStatus: 'ACTIVE', ItemCount: 41 });
    expect(await c.scan('again')).toContainEqual({ id: { S: 'i7' }, v: { N: '-1' } });
  });

  test('keeps the items out of its error if Postgres refuses them, and goes on later', async () => {
    await c.put('refuse/f', line('private'));
    const started = await c.startImport('refuse', 'refuse/');
    await c.oss.db.execute(sql`alter table ots.items add constraint refuses check (item not like '%private%') not valid`);
    const error = await c.work('import', started).catch((error) => error);
    await c.oss.db.execute(sql`alter table ots.items drop constraint refuses`);
    expect(error.message).toMatch(/^new row for relation "items" violates check constraint "refuses"$/);
    expect(await c.work('import', started)).toMatchObject({ objects: 1 });
  });

  test('that is cancelled frees the name of its table; one that has ended keeps the table', async () => {
    await c.put('cancel/f', lines(5));
    const first = await c.startImport('cancel', 'cancel/');
    await c.step('import', first.task, 2);
    await c.abandon('import', first.task, true);
    expect(await first.describe()).toMatchObject({ ImportStatus: 'CANCELLED', ImportedItemCount: 0 });
    const second = await c.startImport('cancel', 'cancel/');
    await expect(c.work('import', first)).rejects.toThrow('the import was cancelled');
    await c.work('import', second);
    for (const { task } of [first, second]) await c.abandon('import', task, true);
    expect(await second.describe()).toMatchObject({ ImportStatus: 'COMPLETED' });
    expect(await c.scan('cancel')).toHaveLength(5);
  });

  test('of an export can take keys and indexes from it, says what the copy lacks, and refuses a key that merges items', async () => {
    const { client } = c;
    const [id, v] = [{ AttributeName: 'id' }, { AttributeName: 'v' }];
    const types = [
      { ...id, AttributeType: 'S' as const },
      { ...v, AttributeType: 'N' as const },
    ];
    const index = { KeySchema: [{ ...v, KeyType: 'HASH' as const }], Projection: { ProjectionType: 'KEYS_ONLY' as const } };
    const { TableDescription } = await client.createTable({
      TableName: 'original',
      KeySchema: [
        { ...id, KeyType: 'HASH' },
        { ...v, KeyType: 'RANGE' },
      ],
      AttributeDefinitions: types,
      GlobalSecondaryIndexes: [{ IndexName: 'by-v', ...index }],
      StreamSpecification: { StreamEnabled: true, StreamViewType: 'KEYS_ONLY' },
      BillingMode: 'PAY_PER_REQUEST',
    });
    for (const N of ['1', '2']) await client.putItem({ TableName: 'original', Item: { id: { S: 'a' }, v: { N } } });
    await c.work('export', await c.startExport('original', 'like'));
    const [file] = await c.keys('like/');
    for (const [name, prefix] of Object.entries({ merged: 'like/', 'merged-data': file!.replace(/(?<=\/data\/).*/, '') }))
      await expect(c.work('import', await c.startImport(name, prefix))).rejects.toThrow('this is not the key of the exported table');

    const like = async (TableName: string, S3KeyPrefix: string) => {
      const request = { S3BucketSource: { S3Bucket: BUCKET, S3KeyPrefix }, TableCreationParameters: { TableName, LikeExport: true } };
      const answer = await c.plain.call('ImportTable', { ...request, InputFormat: 'DYNAMODB_JSON' });
      if (answer.__type) throw new Error(answer.message);
      return c.work('import', { task: answer.ImportTableDescription.ImportArn.split('/').at(-1) });
    };
    expect((await like('alike', 'like/')).message).toBe(
      'alike has 2 items from 1 file\nUnlike the exported table, it does not have: a stream',
    );
    expect((await client.describeTable({ TableName: 'alike' })).Table).toMatchObject({
      KeySchema: TableDescription!.KeySchema,
      GlobalSecondaryIndexes: [{ ...index, ItemCount: 2 }],
    });
    await c.put('older/AWSDynamoDB/1/data/a', `${lines(1)}{"Item": {"id": {"S": "x"}, "v": {"S": "no number"}}}`);
    const indexed = { ...definitionOf('older'), AttributeDefinitions: types, GlobalSecondaryIndexes: [{ IndexName: 'by-v', ...index }] };
    await c.work('import', await c.startImport('older', 'older/', { TableCreationParameters: indexed }));
    const older = (await client.describeTable({ TableName: 'older' })).Table;
    expect(older).toMatchObject({ ItemCount: 2, GlobalSecondaryIndexes: [{ ItemCount: 1 }] });
    await c.put('keyless/f', lines(1));
    await expect(like('keyless', 'keyless/')).rejects.toThrow('has no manifest that names the keys');
  });

  test('fails if an object is replaced meanwhile, or if an export lacks items', async () => {
    for (const key of ['swap/1', 'swap/2']) await c.put(key, lines(2));
    const swapped = await c.startImport('swap', 'swap/');
    await c.put('swap/2', lines(3));
    await expect(c.work('import', swapped)).rejects.toThrow('were replaced or removed during the import');

    await c.put('part/AWSDynamoDB/1/manifest-summary.json', '{"itemCount":3}');
    await c.put('part/AWSDynamoDB/1/data/a.json.gz', gzipSync(lines(2)));
    await expect(c.work('import', await c.startImport('part', 'part/'))).rejects.toThrow('counts 3 items, but its files have 2');
    await c.work('import', await c.startImport('part-2', 'part/AWSDynamoDB/1/data/'));
    await c.put('part/AWSDynamoDB/2/data/a.json.gz', gzipSync(lines(2)));
    await expect(c.startImport('part-3', 'part/')).rejects.toThrow('has several exports');
  });
}
