import type { Dashboard } from '@grafana/grafana-foundation-sdk/dashboard';
import { KUAFU_METRICS } from '../services/kuafu/metrics.ts';
import { ZHONGKUI_METRICS } from '../services/zhongkui/metrics.ts';
import { createDashboard, type DashboardSettings, labelVariable } from './board.ts';
import { graph, stat } from './panels.ts';
import { like, max, min, not, orZero, rate, series, sum, top } from './promql.ts';

const SELECTED = { role: like('$role') };

/** Dashboard of authentication: accepted and refused callers, and the remaining lifetime of tokens and certificates. */
export function zhongkuiDashboard(settings: DashboardSettings): Dashboard {
  return createDashboard(
    'zhongkui',
    'Zhongkui',
    'Accepted and refused callers, and the remaining lifetime of tokens and certificates.',
    settings,
    {
      choices: [labelVariable('role', 'role', ZHONGKUI_METRICS.revocations)],
      panels: [
        stat({
          title: 'Refused calls',
          description:
            'Calls per second that were refused for lack of authentication or permission. If it stays above 0, a user or process lacks a permission, or somebody tries to get access.',
          unit: 'reqps',
          expression: orZero(sum(rate(ZHONGKUI_METRICS.refusals, SELECTED))),
        }).span(6),
        stat({
          title: 'Rejected credentials',
          description:
            'Invalid credentials per second: forged, expired or revoked. If it stays above 0, a user or process has an old key, or none.',
          unit: 'reqps',
          expression: orZero(sum(rate(ZHONGKUI_METRICS.admissions, { ...SELECTED, outcome: not('admitted') }))),
        }).span(6),
        stat({
          title: 'Shortest token',
          description: 'Time until the first token of a process expires. Below two days, it is not being renewed.',
          unit: 's',
          expression: min(series(ZHONGKUI_METRICS.tokenSeconds, SELECTED)),
        }).span(6),
        stat({
          title: 'Oldest revocation list',
          description: 'Highest age of the revocation list in any process. At 30 s the process rejects all callers.',
          unit: 's',
          expression: max(series(ZHONGKUI_METRICS.revocationsAgeSeconds, SELECTED)),
        }).span(6),
        graph({
          title: 'Credentials checked',
          description:
            'Checked credentials per second. Each connection sends them once per identity. If a process sends many, its connections keep breaking.',
          unit: 'reqps',
          queries: [{ expression: sum(rate(ZHONGKUI_METRICS.admissions, SELECTED), 'outcome'), legend: '{{outcome}}' }],
        }),
        graph({
          title: 'Refusals by service',
          description:
            'Unauthenticated: the caller is not known. PermissionDenied: the caller lacks a permission. The audit log (zhongkui.refused) has the details.',
          unit: 'reqps',
          queries: [{ expression: sum(rate(ZHONGKUI_METRICS.refusals, SELECTED), 'service', 'code'), legend: '{{service}} {{code}}' }],
        }),
        graph({
          title: 'Refusals by method',
          description: 'The ten methods with the most refused calls.',
          unit: 'reqps',
          queries: [
            {
              expression: top(
                10,
                sum(rate(KUAFU_METRICS.refused, { ...SELECTED, code: like('PermissionDenied|Unauthenticated') }), 'service', 'method'),
              ),
              legend: '{{service}}.{{method}}',
            },
          ],
        }),
        graph({
          title: 'Revocations',
          description: 'Active revocations, as known to each role. If roles differ for long, some get no updates from Nuwa.',
          unit: 'short',
          queries: [{ expression: max(series(ZHONGKUI_METRICS.revocations, SELECTED), 'role'), legend: '{{role}}' }],
        }),
        graph({
          title: 'Age of the revocation list',
          description:
            'The list is confirmed every ten seconds. Above that, Nuwa is slow to answer. At 30 s the process rejects all callers until Nuwa answers.',
          unit: 's',
          queries: [{ expression: max(series(ZHONGKUI_METRICS.revocationsAgeSeconds, SELECTED), 'role'), legend: '{{role}}' }],
        }),
        graph({
          title: 'Tokens',
          description: 'Time until the tokens of processes expire, by role. When it reaches 0, all their calls are rejected.',
          unit: 's',
          queries: [{ expression: min(series(ZHONGKUI_METRICS.tokenSeconds, SELECTED), 'role'), legend: '{{role}}' }],
        }),
        graph({
          title: 'Certificates',
          description:
            'Time until the host certificates expire, by role. They are renewed when a third of their lifetime is left. Empty if the cluster does not use TLS.',
          unit: 's',
          queries: [{ expression: min(series(ZHONGKUI_METRICS.certificateSeconds, SELECTED), 'role'), legend: '{{role}}' }],
        }),
      ],
    },
  );
}
