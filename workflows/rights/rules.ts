/** The rules of each kind of workflow. Workers act with the cluster's rights, so a rule must cover every resource that an input can name. */
import { namesOf, createSchema as newGuestSchema } from '../../services/ecs/work-contract.ts';
import { isUserOf } from '../../services/fuxi/core/job-user.ts';
import { DEFAULT_GROUP } from '../../services/fuxi/groups-contract.ts';
import { pathResource } from '../../services/pangu/core/resources.ts';
import type { Operation } from '../../services/zhongkui/contract.ts';
import { ADMINISTRATOR, anyOf, type Declaration, type Input, inputOf, type Need, type Rule, textOf } from './needs.ts';

type Rules = Omit<Declaration, 'messages'>;

const ANY: readonly Operation[] = ['read', 'write', 'run', 'admin'];

export const administrator: Rule = () => [ADMINISTRATOR];

/** Rules for work on the one resource at `pathOf`. Any right on it allows to see the work. */
function on(scheme: string, operations: readonly Operation[], pathOf: (input: Input) => unknown[], alsoToStart: Rule = () => []): Rules {
  const control: Rule = (input) => [anyOf(operations, scheme, ...pathOf(input))];
  return {
    start: (...args) => [...control(...args), ...alsoToStart(...args)],
    see: (input) => [anyOf(ANY, scheme, ...pathOf(input))],
    control,
  };
}

const optional = (value: unknown): unknown[] => (value === undefined ? [] : [value]);
const databaseOf = (name: unknown): string => `rds-${textOf(name)}`;
const guestOf = (name: unknown): string => `ecs-${textOf(name)}`;
const inGroup = (operations: readonly Operation[], group: unknown = DEFAULT_GROUP): Need =>
  anyOf(operations, 'fuxi', 'quota', ...textOf(group).split('/'));

export const internal = (rules: Rules): Rules => ({ ...rules, start: 'internal' });
export const adminOf = (scheme: string): Rules => on(scheme, ['admin'], () => []);
export const service = (operation: Operation, more?: Rule): Rules => on('dayu', [operation], ({ application }) => [application], more);
export const database = (operation: Operation, more?: Rule): Rules =>
  on('dayu', [operation], (input) => [databaseOf(input.database)], more);
export const guest = (operations: Operation[], more?: Rule): Rules => on('dayu', operations, ({ machine }) => [guestOf(machine)], more);
export const bucket = (operation: Operation, more?: Rule): Rules => on('oss', [operation], (input) => optional(input.bucket), more);
export const table = (...operations: Operation[]): Rules => on('ots', operations, (input) => optional(input.table));

/** A backup holds every key, and is written to any directory of a host. */
export const backups: Rules = { start: administrator, see: administrator, control: administrator };

/** Pangu's administrators see which nodes are leaving, so that they don't end the drain of one. */
export const nodes: Rules = { ...adminOf('dayu'), see: () => [[...anyOf(ANY, 'dayu'), ...anyOf(['admin'], 'pangu')]] };

/** Rules for a workflow that runs, or belongs to, the jobs that `jobs` finds in its input. */
export function ofJobs(find: (input: Input) => unknown[]): Rules {
  const jobs = (input: Input): Input[] => {
    const found = find(input).map(inputOf);
    if (found.length === 0) throw new TypeError('a job is missing');
    return found;
  };
  const unlessOwn =
    (need: (job: Input) => Need): Rule =>
    (input, { name, areJobsChecked }) =>
      jobs(input)
        .filter(({ user }) => areJobsChecked || !isUserOf(name, user))
        .map(need);
  return {
    start: (input, { areJobsChecked }) => (areJobsChecked ? jobs(input).flatMap(toRunJob) : []),
    see: unlessOwn(({ quotaGroup }) => [...inGroup(['read', 'run', 'write'], quotaGroup), ...anyOf(['read'], 'fuxi', 'runs')]),
    control: unlessOwn(({ quotaGroup }) => inGroup(['run', 'write'], quotaGroup)),
    jobs,
  };
}

/** The task queue of a pipeline has the name of the service that hosts it. */
const toRunJob = ({ quotaGroup, pipeline }: Input): Need[] => [
  inGroup(['run'], quotaGroup),
  ...optional(pipeline).map((each) => anyOf(['run'], 'dayu', inputOf(each).taskQueue)),
];

/** The field `cluster` becomes a part of paths in Pangu. */
export const ownCluster: Rule = (input, { cluster }) => (input.cluster === cluster ? [] : [ADMINISTRATOR]);

/** A push reads its sources, registers a release, and starts the rollout in its input, which names a service of its own. */
export const push: Rules = on(
  'dayu',
  ['run'],
  ({ app }) => [app],
  (input, principal) => [
    anyOf(['write'], 'dayu'),
    anyOf(['run'], 'dayu', inputOf(input.rollout).application),
    [{ operation: 'read', resource: (cluster) => pathResource(textOf(input.sources), cluster) }],
    ...ownCluster(input, principal),
  ],
);

/** Databases and guests are services too. `run` on one allows to use it, but not to remove it. */
export const keptService: Rule = ({ application }) =>
  /^(rds|ecs)-/.test(textOf(application)) ? [anyOf(['write'], 'dayu', application)] : [];

/** `backups` is a directory of the nodes, or a bucket that they reach with their own credentials. */
export const backupLocation: Rule = (input) => optional(input.backups).map(() => ADMINISTRATOR);

/** A copy has all data of its source, while `read` shows only the source's status. */
const toCopy = (source: string): Need => anyOf(['write'], 'dayu', source);

export const restoreSource: Rule = (input, principal) => [toCopy(databaseOf(input.from)), ...backupLocation(input, principal)];

export const newGuests: Rule = (input) => {
  const create = newGuestSchema.parse(input);
  const { from, quotaGroup = DEFAULT_GROUP } = create;
  return [
    ...namesOf(create).map((name) => anyOf(['write'], 'dayu', guestOf(name))),
    ...(from ? [toCopy(guestOf(from.machine))] : []),
    ...(quotaGroup === DEFAULT_GROUP ? [] : [inGroup(['run'], quotaGroup)]),
  ];
};

export const bucketRemoval: Rule = (input) => (input.removeBucket ? [anyOf(['admin'], 'oss', input.bucket)] : []);

/** An import makes the cluster fetch from any address. Encrypting its credentials needs the same right. */
export const importSource: Rule = () => [anyOf(['admin'], 'oss')];
