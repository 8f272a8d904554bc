import type { Application, Shares } from '../../../services/dayu/contract.ts';
import type { Scaling, ScalingRule } from '../../../services/dayu/scaling-contract.ts';
import { formatMs, quantity } from '../../terminal/units.ts';

/** The lines of `feitian dayu status` about traffic shares (percent per version), autoscaling rules and router ports. Empty for most services. */
export function describeTraffic({ application, stopped, shares, scaling, routerPorts = {}, closedPorts = [] }: Application): string {
  return [
    ...(stopped ? [`It is stopped. To start it: feitian dayu start ${application}`] : []),
    ...(shares ? [describeShares(application, shares)] : []),
    ...(scaling ? [describeRules(application, scaling)] : []),
    ...Object.entries(routerPorts).flatMap(([role, port]) => [
      `port ${port} of the router leads to ${role}`,
      ...closedPorts.filter((closed) => closed.port === port).map(({ host, reason }) => `  it is not open on ${host}: ${reason}`),
    ]),
  ].join('\n');
}

export function describeShares(application: string, shares: Shares): string {
  const entries = Object.entries(shares);
  if (entries.length === 0) return `the requests for ${application} go to all instances`;
  const lines = entries.map(([version, share]) => `${version} gets ${share}% of the requests`);
  const rest = 100 - entries.reduce((sum, [, share]) => sum + share, 0);
  return [...lines, ...(rest > 0 ? [`the other versions get ${rest}%`] : [])].join('\n');
}

/** Units of the load by which a rule scales: requests in flight, their rate, percent of `resources.cpu`, or Pangu files waiting to be processed. */
const UNITS: Readonly<Record<ScalingRule['by'], string>> = {
  requests: 'requests under way',
  rate: 'requests a second',
  cpu: 'percent of its processor share',
  files: 'files',
};

/** One line for each role's autoscaling rule. `target` is the load per instance, and `calmMs` the scale-down delay. */
export function describeRules(application: string, scaling: Scaling): string {
  const lines = Object.entries(scaling).map(([role, rule]) => {
    const { by, target, min, max, calmMs } = rule;
    const files = rule.by === 'files' ? ` ${rule.pattern}` : '';
    return `${role}: ${min} to ${quantity(max, 'instance')}, one for ${target} ${UNITS[by]}${files}; fewer after ${formatMs(calmMs)}`;
  });
  return lines.length > 0 ? lines.join('\n') : `no rule changes how many instances ${application} has`;
}
