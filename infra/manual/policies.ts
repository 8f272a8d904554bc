import { DEPENDENCY_KINDS, type DependencyKind } from '../../services/fuxi/core/record/dependency.ts';
import { POLICIES, QUESTIONS, type Question } from '../../services/fuxi/core/record/policies.ts';
import { markdownTable } from './commands.ts';

const HEADINGS: Record<Question, string> = {
  skip: 'skipping',
  savedWork: 'saved work',
  retry: 'retries',
  freshness: 'freshness, repairs',
  cursor: 'cursors',
  load: 'columns',
  trial: 'trials',
  onChange: '`onChange`',
  plan: 'plans',
};

/** A kind without a label is another form of one that has one. */
const LABELS: Record<DependencyKind, string | undefined> = {
  query: "a task's query",
  run: 'its `run`',
  definition: 'its other fields',
  forEach: '`forEach`',
  requirements: '`requirements`',
  package: '`package`',
  module: 'a module in Pangu',
  archive: 'an archive of programs',
  image: '`image`',
  imageDigest: 'the digest that the tag of an image has in its registry',
  variables: "the date and parameters in a program's environment",
  hour: 'the hour',
  files: undefined,
  fileTimes: 'the modification times of files, for a build tool',
  mergeKey: undefined,
  mergePartition: undefined,
  programFile: "a project's file that the task has read",
  fileList: "the names of the project's files",
  pattern: 'input files',
  table: 'input tables',
  view: 'the text of a view or a SQL function',
  cursor: "the task's cursor",
  pendingLoads: 'what its job loads into a table that it checks',
  target: 'an output that the run has published or would replace',
  watched: 'the files and tables that a schedule watches',
  output: 'the rows of an earlier task',
  tree: 'its files',
  rejected: 'its rejected rows',
  lastRun: 'a new run of a task in `needs`',
  engine: "a correction of Feitian's SQL engine",
  reader: 'a correction of its reader of text, workbooks and zip files',
  format: 'a new format in which it passes values to programs',
  task: 'a task as the document writes it',
  field: "the document's other fields",
  upload: 'any file of the project',
};

/** Formats the table of policies. Kinds that count for the same questions share a row. */
export function describePolicies(): string {
  const labelsByMarks = new Map<string, string[]>();
  for (const kind of DEPENDENCY_KINDS.filter((each) => LABELS[each])) {
    const marks = QUESTIONS.map((question) => (POLICIES[kind].includes(question) ? '✓' : '')).join();
    labelsByMarks.set(marks, [...(labelsByMarks.get(marks) ?? []), LABELS[kind]!]);
  }
  const rows = [...labelsByMarks].map(([marks, labels]) => [labels.join('; '), ...marks.split(',')]);
  return markdownTable(['a change of', ...QUESTIONS.map((question) => HEADINGS[question])], rows);
}
