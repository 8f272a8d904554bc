/** Limits a visibility query to the workflows that a caller may see, so that Temporal's own pages and counts are right. */
import type { Owners } from '../../services/zhongkui/owners-contract.ts';
import { isAdministrator } from '../../workflows/rights/needs.ts';
import { isPipelineQueue } from '../../workflows/rights/task-queues.ts';
import { STATUS } from '../errors.ts';
import { type Author, GateError } from '../temporal/gate-contract.ts';
import { quotedForQuery } from '../temporal/running-workflows.ts';

const QUERY_LENGTH_MAX = 64 * 1024;
const QUOTED = /'(?:[^'\\]|\\.)*'|"(?:[^"\\]|\\.)*"|`[\w -]+`/gs;
const NOTHING = "WorkflowId = ''";

export function scopeQuery(caller: Author, owners: Owners | undefined, query: string): string {
  if (isAdministrator(caller)) return query;
  const { filter, ending } = splitQuery(query);
  const scope = `(${visibleTo(caller, owners).join(' OR ') || NOTHING})`;
  return [filter.trim() ? `${scope} AND (${filter})` : scope, ending].join(' ').trim();
}

/** Refuses a filter that could get out of the parentheses around it: by closing them, or by a comment. */
function splitQuery(query: string): { filter: string; ending: string } {
  if (query.length > QUERY_LENGTH_MAX) throw invalid(`it is longer than ${QUERY_LENGTH_MAX} characters`);
  const bare = query.replace(QUOTED, (quoted) => '_'.repeat(quoted.length));
  const [unexpected] = /[^\w\s=<>!(),.+-]|--/.exec(bare) ?? [];
  if (unexpected) throw invalid(`it has an unexpected ${unexpected}`);
  const endsAt = /\b(group|order)\s+by\b/i.exec(bare)?.index ?? query.length;
  if (!/^[\w\s,`]*$/.test(query.slice(endsAt))) throw invalid('only names may follow GROUP BY and ORDER BY');
  let depth = 0;
  for (const [parenthesis] of bare.matchAll(/[()]/g)) {
    depth += parenthesis === '(' ? 1 : -1;
    if (depth < 0) break;
  }
  if (depth !== 0) throw invalid('its parentheses do not match');
  return { filter: query.slice(0, endsAt), ending: query.slice(endsAt) };
}

const invalid = (why: string): GateError => new GateError(STATUS.InvalidArgument, `invalid query: ${why}`);

/** The gate gives each workflow a quota group: that of its job, of its task queue, or of its author's team. */
function visibleTo({ capabilities, cluster, may }: Author, owners: Owners | undefined): string[] {
  const isSeen = (resource: string): boolean => ['read', 'write', 'run', 'peer'].some((operation) => may(operation, resource));
  const below = (prefix: string): string[] => [
    ...new Set(
      capabilities.flatMap(({ resource }) =>
        resource.startsWith(prefix) && isSeen(resource) ? decodeURIComponent(resource.slice(prefix.length)).replace(/\/$/, '') : [],
      ),
    ),
  ];
  const isIn = (attribute: string, values: string[]): string[] =>
    values.length > 0 ? [`${attribute} IN (${values.map(quotedForQuery).join(', ')})`] : [];
  const groups = below(`fuxi://${cluster}/quota/`);
  const services = below(`dayu://${cluster}/`).flatMap((name) =>
    name.startsWith('@') ? (owners?.applicationsOf(name.slice(1)) ?? []) : name,
  );
  return [
    ...(isSeen(`fuxi://${cluster}/quota`) || may('read', `fuxi://${cluster}/runs`) ? ['FeitianQuotaGroup IS NOT NULL'] : []),
    ...(isSeen(`dayu://${cluster}/`) ? ['FeitianApplication IS NOT NULL', "TaskQueue STARTS_WITH 'pipeline-'"] : []),
    ...isIn('FeitianQuotaGroup', groups),
    ...groups.map((group) => `FeitianQuotaGroup STARTS_WITH ${quotedForQuery(`${group}/`)}`),
    ...isIn('FeitianApplication', services),
    ...isIn('TaskQueue', services.filter(isPipelineQueue)),
  ];
}
