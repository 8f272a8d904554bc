/** Calls on a few small tables, from a seed. Few keys and names make them meet, so conditions hold and fail, and updates fit and don't. */
import { seededRandom } from '../../../helpers/seeded-random.ts';
import type { Json } from '../plain-client.ts';

export interface PeerCall {
  action: string;
  request: Json;
  /** Follow `LastEvaluatedKey` to the end. `unordered`: DynamoDB does not define the order of these items. */
  pages?: 'ordered' | 'unordered';
}

const STRINGS = ['a', 'ab', 'abc', 'b', 'A', 'é', '飞天', '\u{1f600}', '\uffee', 'a b', 'a\u0001'];
/** In plain notation, and far apart beyond 2^53: in some cases, dynoxide compares numbers as text or rounded. items.test.ts has those cases. */
const NUMBERS = ['0', '1', '-1', '2', '10', '-10', '0.5', '-0.55', '1000', '9007199254740993', '0.1', '-0.5'];
const BINARIES = ['AA==', 'AAA=', 'AAE=', 'AQ==', '/w==', '//8=', 'YWI='];
const SCALARS = { S: STRINGS, N: NUMBERS, B: BINARIES };
type Scalar = keyof typeof SCALARS;

export const keysOf = (...names: string[]) => names.map((AttributeName, i) => ({ AttributeName, KeyType: i === 0 ? 'HASH' : 'RANGE' }));
export const typesOf = (types: Record<string, string>) =>
  Object.entries(types).map(([AttributeName, AttributeType]) => ({ AttributeName, AttributeType }));

export function randomCalls(seed: number, count: number): PeerCall[] {
  const random = seededRandom(seed);
  const one = <T>(list: readonly T[]): T => list[random.int(list.length)]!;
  const oneOf = <T>(...ways: (() => T)[]): T => one(ways)();
  const maybe = (share: number, fields: () => object): object => (random.next() < share ? fields() : {});
  const some = <T>(most: number, make: () => T): T[] => Array.from({ length: 1 + random.int(most) }, make);
  const distinct = <T>(list: T[]): T[] => [...new Set(list)];

  const scalar = (type: Scalar = one(['S', 'N', 'B'])) => ({ [type]: one(SCALARS[type]) });
  const set = (type: Scalar = one(['S', 'N', 'B'])) => ({
    [`${type}S`]: distinct(some(3, () => one(SCALARS[type]))),
  });
  const list = (): Json => ({ L: some(3, () => oneOf<Json>(scalar, scalar, () => ({ M: { x: scalar() } }))) });
  const value = (): Json =>
    oneOf<Json>(
      scalar,
      scalar,
      scalar,
      set,
      list,
      () => ({ M: { x: scalar(), y: list() } }),
      () => one([{ BOOL: true }, { BOOL: false }, { NULL: true }, { S: '' }]),
    );
  /** Most attributes have their usual type. */
  const usual: Record<string, () => Json> = {
    s: () => scalar('S'),
    n: () => scalar('N'),
    b: () => scalar('B'),
    ss: () => set('S'),
    ns: () => set('N'),
    l: list,
    m: () => ({ M: { x: scalar('N'), y: list() } }),
    v: value,
    g: () => ({ S: one(['a', 'b']) }),
    r: () => scalar('N'),
  };
  const NAMES = Object.keys(usual);
  const fitting = (path: string): Json => (random.next() < 0.85 ? (usual[path] ?? (path === 'm.x' ? usual.n : scalar))!() : value());

  const sortType = (['S', 'N', 'B'] as const)[seed % 3]!;
  const [plain, sorted] = [`plain-${seed}`, `sorted-${seed}`];
  const partition = () => ({ S: one(['a', 'b', '飞']) });
  const key = (table: string) => (table === plain ? { pk: scalar('N') } : { pk: partition(), sk: scalar(sortType) });
  const item = (table: string) => ({
    ...key(table),
    ...Object.fromEntries(NAMES.filter(() => random.next() < 0.7).map((name) => [name, usual[name]!()])),
  });
  const table = () => one([plain, sorted, sorted]);
  const capacity = () => maybe(0.3, () => ({ ReturnConsumedCapacity: one(['TOTAL', 'INDEXES']) }));

  /** Makes the expressions of one request, and adds their placeholders. */
  function withExpressions(make: (words: ReturnType<typeof wordsOf>) => object): Json {
    const [names, values]: [Json, Json] = [{}, {}];
    const fields = make(wordsOf(names, values));
    const ifAny = (field: string, map: object) => (Object.keys(map).length > 0 ? { [field]: map } : {});
    return { ...fields, ...ifAny('ExpressionAttributeNames', names), ...ifAny('ExpressionAttributeValues', values) };
  }

  function wordsOf(names: Json, values: Json) {
    const given = (each: Json): string => {
      const name = `:v${Object.keys(values).length}`;
      values[name] = each;
      return name;
    };
    const anyPath = (): string =>
      one([...NAMES.slice(0, 8), ...NAMES.slice(0, 8), 'm.x', 'm.y[0]', 'm.z', 'l[0]', 'l[1]', 'l[2].x', 'l[9]', 'absent', 'absent.x']);
    const written = (path: string): string =>
      random.next() < 0.8
        ? path
        : path.replace(/^\w+/, (name) => {
            names[`#${name}`] = name;
            return `#${name}`;
          });
    const test = (): string => {
      const path = anyPath();
      const at = written(path);
      return oneOf(
        () => `${at} ${one(['=', '<>'])} ${given(fitting(path))}`,
        () => `${at} ${one(['<', '<=', '>', '>='])} ${given(scalar(path === 's' ? 'S' : path === 'b' ? 'B' : 'N'))}`,
        () => `${at} BETWEEN ${given({ N: '-1' })} AND ${given({ N: one(['1', '1000']) })}`,
        () => `${at} IN (${some(4, () => given(fitting(path))).join(', ')})`,
        () => `${one(['attribute_exists', 'attribute_not_exists'])}(${at})`,
        () => `attribute_type(${at}, ${given({ S: one(['S', 'N', 'L', 'M', 'SS', 'NULL']) })})`,
        () => `begins_with(${at}, ${given(scalar(path === 'b' ? 'B' : 'S'))})`,
        () => `contains(${at}, ${given(scalar())})`,
        () => `size(${at}) ${one(['=', '>', '<>'])} ${given({ N: one(['1', '2']) })}`,
      );
    };
    const condition = (depth = 0): string =>
      depth > 1
        ? test()
        : oneOf(
            test,
            test,
            () => `NOT ${condition(depth + 1)}`,
            () => `${condition(depth + 1)} ${one(['AND', 'or', 'OR'])} ${condition(depth + 1)}`,
            () => `(${test()} OR ${test()}) AND ${condition(depth + 1)}`,
          );
    const action = (path: string): [section: string, text: string] => {
      const at = written(path);
      const ways: (() => [string, string])[] = [
        () => ['SET', `${at} = ${given(fitting(path))}`],
        () => ['SET', `${at} = if_not_exists(${anyPath()}, ${given(fitting(path))})`],
        () => ['REMOVE', at],
      ];
      const own: Record<string, (() => [string, string])[]> = {
        n: [
          () => ['ADD', `${at} ${given(scalar('N'))}`],
          () => ['SET', `${at} = ${one(['n', 'm.x', 'r'])} ${one(['+', '-'])} ${given(scalar('N'))}`],
        ],
        ss: [() => [one(['ADD', 'DELETE']), `${at} ${given(set('S'))}`]],
        ns: [() => [one(['ADD', 'DELETE']), `${at} ${given(set('N'))}`]],
        l: [() => ['SET', `${at} = list_append(${one(['l', 'm.y', 'v'])}, ${given(list())})`]],
        v: [() => ['SET', `${at} = ${anyPath()}`], () => ['ADD', `${at} ${given(scalar('N'))}`]],
      };
      return oneOf(...(own[path] && random.next() < 0.8 ? own[path] : ways));
    };
    const update = (): string => {
      const actions = distinct(some(3, () => (random.next() < 0.15 ? one(['g', 'r']) : anyPath()))).map(action);
      const sections = distinct(actions.map(([section]) => section));
      return sections
        .map((section) => `${section} ${actions.flatMap(([each, text]) => (each === section ? [text] : [])).join(', ')}`)
        .join(' ');
    };
    const projection = (): string => distinct(some(3, anyPath)).map(written).join(', ');
    const range = (name: string, type: Scalar): string =>
      oneOf(
        () => '',
        () => ` AND ${name} ${one(['=', '<', '<=', '>', '>='])} ${given(scalar(type))}`,
        () => ` AND ${name} BETWEEN ${given(scalar(type))} AND ${given(scalar(type))}`,
        () => (type === 'N' ? '' : ` AND begins_with(${name}, ${given(scalar(type))})`),
      );
    return { given, condition, update, projection, range };
  }

  const write = (kind: 'Put' | 'Update' | 'Delete' | 'ConditionCheck', TableName = table()): Json =>
    withExpressions(({ condition, update }) => ({
      TableName,
      ...(kind === 'Put' ? { Item: item(TableName) } : { Key: key(TableName) }),
      ...(kind === 'Update' ? { UpdateExpression: update() } : {}),
      ...maybe(kind === 'ConditionCheck' ? 1 : 0.35, () => ({ ConditionExpression: condition() })),
      ...maybe(0.3, () => ({ ReturnValuesOnConditionCheckFailure: 'ALL_OLD' })),
    }));
  const projected = (fields: object): Json =>
    withExpressions(({ projection }) => ({ ...fields, ...maybe(0.4, () => ({ ProjectionExpression: projection() })) }));
  const olderTest = (name: string): Json =>
    oneOf<Json>(
      () => ({ ComparisonOperator: one(['NULL', 'NOT_NULL']) }),
      () => ({ ComparisonOperator: one(['EQ', 'NE']), AttributeValueList: [fitting(name)] }),
      () => ({ ComparisonOperator: one(['LT', 'LE', 'GT', 'GE', 'CONTAINS', 'NOT_CONTAINS', 'IN']), AttributeValueList: [scalar()] }),
    );
  const olderTests = (field: string): Json => {
    const names = distinct(some(2, () => one(NAMES.slice(0, 8))));
    return {
      [field]: Object.fromEntries(names.map((name) => [name, olderTest(name)])),
      ...(names.length > 1 ? { ConditionalOperator: one(['AND', 'OR']) } : {}),
    };
  };
  const limit = () => maybe(0.6, () => ({ Limit: 1 + random.int(4) }));

  const put = (): PeerCall => ({ action: 'PutItem', request: { ...write('Put'), ReturnValues: one(['NONE', 'ALL_OLD']), ...capacity() } });
  const update = (): PeerCall => ({
    action: 'UpdateItem',
    request: {
      ...write('Update'),
      ReturnValues: one(['NONE', 'ALL_OLD', 'ALL_NEW', 'ALL_NEW', 'UPDATED_OLD', 'UPDATED_NEW']),
      ...capacity(),
    },
  });
  const onTable = (make: (TableName: string) => PeerCall) => (): PeerCall => make(table());
  const ways: (() => PeerCall)[] = [
    ...[put, put, put, update, update, update, update],
    () => ({ action: 'DeleteItem', request: { ...write('Delete'), ReturnValues: 'ALL_OLD', ...capacity() } }),
    onTable((TableName) => ({
      action: 'GetItem',
      request: projected({ TableName, Key: key(TableName), ConsistentRead: one([true, false]), ...capacity() }),
    })),
    onTable((TableName) => ({
      action: 'UpdateItem',
      request: {
        TableName,
        Key: key(TableName),
        AttributeUpdates: one([
          { n: { Action: 'ADD', Value: scalar('N') } },
          { ss: { Action: 'DELETE', Value: set('S') }, v: { Value: value() } },
          { s: { Action: 'DELETE' } },
        ]),
        ...maybe(0.6, () => olderTests('Expected')),
        ReturnValues: 'ALL_NEW',
      },
    })),
    () => ({
      action: 'Query',
      pages: 'ordered',
      request: withExpressions(({ given, range, condition, projection }) => ({
        TableName: sorted,
        KeyConditionExpression: `pk = ${given(partition())}${range('sk', sortType)}`,
        ScanIndexForward: one([true, false]),
        ...maybe(0.5, () => ({ FilterExpression: condition() })),
        ...oneOf<object>(
          () => ({}),
          () => ({ ProjectionExpression: projection() }),
          () => ({ Select: 'COUNT' }),
        ),
        ...limit(),
        ...capacity(),
      })),
    }),
    () => {
      // Items with equal sort keys may come in any order, but their sort keys alone have one.
      const [IndexName, showsOrder] = [one(['global', 'local']), one([true, false])];
      const request = withExpressions(({ given, range }) => ({
        TableName: sorted,
        IndexName,
        KeyConditionExpression: `${IndexName === 'global' ? `g = ${given(usual.g!())}` : `pk = ${given(partition())}`}${range('r', 'N')}`,
        ScanIndexForward: one([true, false]),
        ...(showsOrder ? { ProjectionExpression: 'r' } : maybe(0.3, () => ({ Select: 'ALL_ATTRIBUTES' }))),
        ...limit(),
      }));
      return { action: 'Query', pages: showsOrder ? 'ordered' : 'unordered', request };
    },
    onTable((TableName) => ({
      action: 'Scan',
      pages: 'unordered',
      request: oneOf<Json>(
        () =>
          withExpressions(({ condition }) => ({ TableName, FilterExpression: condition(), ProjectionExpression: 'pk, sk', ...limit() })),
        () => ({ TableName, ...olderTests('ScanFilter'), AttributesToGet: ['pk', 'n'], ...limit() }),
        () => ({ TableName: sorted, IndexName: one(['global', 'local']), ...limit() }),
      ),
    })),
    onTable((name) => ({
      action: 'BatchGetItem',
      request: { RequestItems: { [name]: projected({ Keys: [key(name), key(name)].slice(random.int(2)) }) }, ...capacity() },
    })),
    onTable((name) => ({
      action: 'BatchWriteItem',
      request: {
        RequestItems: {
          [name]: some(4, () =>
            oneOf<Json>(
              () => ({ PutRequest: { Item: item(name) } }),
              () => ({ DeleteRequest: { Key: key(name) } }),
            ),
          ),
        },
        ...capacity(),
      },
    })),
    () => ({
      action: 'TransactGetItems',
      request: { TransactItems: some(3, table).map((TableName) => ({ Get: { TableName, Key: key(TableName) } })), ...capacity() },
    }),
    () => {
      const TransactItems = some(3, () => one(['Put', 'Update', 'Delete', 'ConditionCheck'] as const)).map((kind) => ({
        [kind]: write(kind),
      }));
      return { action: 'TransactWriteItems', request: { TransactItems, ...capacity() } };
    },
  ];

  const tables = [
    { TableName: plain, KeySchema: keysOf('pk'), AttributeDefinitions: typesOf({ pk: 'N' }) },
    {
      TableName: sorted,
      KeySchema: keysOf('pk', 'sk'),
      AttributeDefinitions: typesOf({ pk: 'S', sk: sortType, g: 'S', r: 'N' }),
      GlobalSecondaryIndexes: [
        { IndexName: 'global', KeySchema: keysOf('g', 'r'), Projection: { ProjectionType: 'INCLUDE', NonKeyAttributes: ['n'] } },
      ],
      LocalSecondaryIndexes: [
        { IndexName: 'local', KeySchema: keysOf('pk', 'r'), Projection: { ProjectionType: one(['KEYS_ONLY', 'ALL']) } },
      ],
    },
  ];
  return [
    ...tables.map((each) => ({ action: 'CreateTable', request: { ...each, BillingMode: 'PAY_PER_REQUEST' } })),
    ...Array.from({ length: count }, () => oneOf(...ways)),
    ...tables.flatMap(({ TableName }): PeerCall[] => [
      { action: 'Scan', request: { TableName }, pages: 'unordered' },
      { action: 'DescribeTable', request: { TableName } },
    ]),
  ];
}
