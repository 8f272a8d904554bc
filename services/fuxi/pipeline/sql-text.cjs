/** Turns the values of a `sql` template into constants. The planner needs them in the query, to select partitions and to cut it into stages. */
const { refuse } = require('./refuse.cjs');

const quoted = (text) => `'${text.replaceAll("'", "''")}'`;
const quotedName = (name) => `"${name.replaceAll('"', '""')}"`;

/** Matches a comment, string or name as DuckDB reads it, or else the `open` start of one that does not end. An escape string can continue on the next line. */
const TOKENS = new RegExp(
  [
    String.raw`--[^\n\r]*[\n\r]`,
    String.raw`/\*`,
    String.raw`[eE]'(?=(?<body>(?:[^'\\]|\\.|''|'[ \t\f]*(?:--[^\n\r]*)?[\n\r](?:\s|--[^\n\r]*[\n\r])*')*))\k<body>'`,
    `'[^']*'`,
    `"[^"]*"`,
    String.raw`\$(?<tag>[\w\P{ASCII}]*)\$.*?\$\k<tag>\$`,
    String.raw`(?<open>--|[eE]?'|"|\$[\w\P{ASCII}]*\$)`,
    String.raw`[\p{L}_][\p{L}\p{N}_$]*`,
  ].join('|'),
  'gsu',
);

function endsInsideToken(sql) {
  const tokens = new RegExp(TOKENS);
  for (let token = tokens.exec(sql); token; token = tokens.exec(sql)) {
    const end = token[0] === '/*' ? commentEnd(sql, token.index) : tokens.lastIndex;
    if (token.groups.open || end === undefined) return true;
    tokens.lastIndex = end;
  }
  return false;
}

/** Block comments nest. */
function commentEnd(sql, start) {
  let depth = 0;
  for (const mark of sql.slice(start).matchAll(/\/\*|\*\//g)) {
    depth += mark[0] === '/*' ? 1 : -1;
    if (depth === 0) return start + mark.index + 2;
  }
  return undefined;
}

/** Refuses a value inside a string, a quoted name or a comment, because it could end that and continue as SQL. */
function assertTemplate(pieces) {
  const open = pieces.slice(0, -1).find(endsInsideToken);
  if (open !== undefined)
    refuse(`the value after "${open.slice(-40)}" is inside quotes or a comment; leave out the quotes, and use table(path) for a path`);
  if (pieces.some((piece) => /\{(date|hour)([-+]\d+\w)?(:(yy|MM|dd|HH)[^{}]*)?\}/.test(piece)))
    refuse('a pipeline fills in no {date} or {hour}; pass the date of its Run as a value');
}

/** The parentheses keep a text from being taken for a path, and a minus sign from starting a comment. */
function literalOf(value) {
  if (typeof value === 'string') return `(${value.split('\0').map(quoted).join(' || chr(0) || ')})`;
  if (typeof value === 'number' && !Number.isSafeInteger(value)) return `('${value}'::double)`;
  if (value === null || ['number', 'bigint', 'boolean'].includes(typeof value)) return `(${value})`;
  if (Array.isArray(value)) return `[${Array.from(value, literalOf).join(', ')}]`;
  if (value instanceof Date && !Number.isNaN(value.getTime())) return `('${value.toISOString()}'::timestamptz)`;
  const found = value instanceof Promise ? 'a promise; await it' : value === undefined ? 'undefined' : `this ${typeof value}`;
  return refuse(`a value in a query must be a table, text, a number, a boolean, null, a Date or a list, not ${found}`);
}

/** The SQL for a path or a SQL table. Undefined if it has fields that only the `input` of a task takes. */
function sourceSql({ path, table, partition, ...others }) {
  if (Object.keys(others).length > 0 || (path !== undefined && (table ?? partition) !== undefined)) return undefined;
  if (path !== undefined) return quoted(path);
  const name = (table.includes('.') ? table : `public.${table}`).split('.').map(quotedName).join('.');
  const conditions = Object.entries(partition ?? {}).map(([column, value]) => `${quotedName(column)} = ${literalOf(String(value))}`);
  return conditions.length > 0 ? `(from ${name} where ${conditions.join(' and ')})` : name;
}

module.exports = { assertTemplate, literalOf, quoted, quotedName, sourceSql };
