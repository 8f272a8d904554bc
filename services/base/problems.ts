import type { z } from 'zod';

/** A problem in a document that a user has written. */
export interface Problem {
  /** Path in the document, such as `tasks.map.resources.cpu` or `pipes[1].source`; empty for the document itself. */
  path: string;
  message: string;
}

/** Records a problem and returns, so that one pass over a document finds all of them. */
export type ReportProblem = (path: string, message: string) => void;

export const describeProblem = ({ path, message }: Problem): string => `${path || 'document'}: ${message}`;

export function describeProblems(problems: readonly Problem[]): string {
  const lines = problems.map(describeProblem);
  return lines.length === 1 ? lines[0]! : `${lines.length} problems: ${lines.join('; ')}`;
}

/** Converts Zod's validation errors to problems with readable messages. */
export function schemaProblems(error: z.ZodError): Problem[] {
  return error.issues.flatMap(issueProblems);
}

export function issueProblems(issue: z.core.$ZodIssue): Problem[] {
  if (issue.code === 'unrecognized_keys')
    return issue.keys.map((key) => ({ path: pathOf([...issue.path, key]), message: 'is not a known field here' }));
  if (issue.code === 'invalid_type' && issue.message.endsWith(', received undefined'))
    return [{ path: pathOf(issue.path), message: `is missing; it must be ${TYPES[issue.expected] ?? issue.expected}` }];
  const received = issue.code === 'invalid_type' && /^Invalid input: expected \w+, received (\w+)$/.exec(issue.message)?.[1];
  if (received) return [{ path: pathOf(issue.path), message: wrongType(issue.expected, received) }];
  if (issue.code === 'invalid_value' && issue.message.startsWith('Invalid'))
    return [{ path: pathOf(issue.path), message: `must be ${issue.values.map((value) => JSON.stringify(value)).join(' or ')}` }];
  if ((issue.code === 'too_small' || issue.code === 'too_big') && issue.message.startsWith('Too'))
    return [{ path: pathOf(issue.path), message: outOfBounds(issue) }];
  if (issue.code === 'invalid_key') return [{ path: pathOf(issue.path), message: issue.issues[0]?.message ?? issue.message }];
  return [{ path: pathOf(issue.path), message: issue.message }];
}

const TYPES: Readonly<Record<string, string>> = {
  string: 'text',
  number: 'a number',
  int: 'a whole number',
  boolean: 'true or false',
  array: 'a list',
  object: 'an object',
  record: 'an object',
};

/** Adds a hint about quotes, because strings and numbers are easily confused in YAML and spreadsheets. */
function wrongType(expected: string, received: string): string {
  const message = `must be ${TYPES[expected] ?? expected}`;
  if (expected === 'string' && (received === 'number' || received === 'boolean')) return `${message}: put it in quotes`;
  if ((expected === 'number' || expected === 'int') && received === 'string') return `${message}, without quotes`;
  return expected === 'boolean' || received === 'number' ? message : `${message}, not ${TYPES[received] ?? received}`;
}

function outOfBounds(issue: z.core.$ZodIssueTooSmall | z.core.$ZodIssueTooBig): string {
  const [what, bound] = issue.code === 'too_small' ? ['at least', issue.minimum] : ['at most', issue.maximum];
  if (issue.origin === 'string') return bound === 1 && what === 'at least' ? 'must not be empty' : `must have ${what} ${bound} characters`;
  if (issue.origin === 'array') return `must have ${what} ${bound} ${bound === 1 ? 'item' : 'items'}`;
  return `must be ${issue.inclusive ? what : what === 'at least' ? 'more than' : 'less than'} ${bound}`;
}

function pathOf(path: readonly PropertyKey[]): string {
  return path.reduce<string>(
    (text, key) => (typeof key === 'number' ? `${text}[${key}]` : text === '' ? String(key) : `${text}.${String(key)}`),
    '',
  );
}
