import { pageUrl } from '../../../services/base/page-links.ts';
import { FUXI_REPAIR, REPAIRED_STATES, repairOf } from '../../../services/fuxi/backfill-contract.ts';
import { requestPlan, startAlone } from '../../operations/backfills.ts';
import { requireSchedule } from '../../operations/existing-job.ts';
import { quantity } from '../../terminal/units.ts';
import { hiddenFields, inRow, lines, prose, table, warning } from '../widgets.ts';
import { checkbox, textField } from './button.ts';
import type { Action } from './contract.ts';

/** `feitian job backfill --only` */
export const repair: Action = async (actor, fields) => {
  const { job: name = '', from = '', to = '' } = fields;
  const { document, described } = await requireSchedule(actor.client, name);
  actor.assertMayControl(`the schedule of ${name}`, document);
  return {
    title: `Repair ${name}`,
    inputs: [
      hiddenFields({ job: name }),
      textField('First day', 'from', from, 'that of its first run'),
      textField('Last day', 'to', to, 'today'),
      inRow(
        REPAIRED_STATES.map((state) => checkbox(state === 'unknown' ? 'may be stale' : state, state, fields)),
        checkbox('also what depends on them', 'downstream', fields),
      ),
    ],
    async propose() {
      const only = REPAIRED_STATES.filter((state) => fields[state]);
      if (only.length === 0) return { content: warning('Choose at least one state.') };
      const range = { from: from.trim() || undefined, to: to.trim() || undefined };
      const request = { job: { ...document, name }, only, downstream: Boolean(fields.downstream), ...range, atOnce: 1 };
      const plan = await requestPlan(actor.client, request);
      const notes = plan.notes.map(warning);
      if (plan.runs.length === 0) return { content: [lines(['Nothing needs to run.']), notes] };
      const input = repairOf(request, plan, described.action.memo);
      return {
        content: [
          lines([`The plan has ${quantity(plan.runs.length, 'run')}.`]),
          table(
            'Planned runs',
            ['Job', 'Period', 'Why'],
            plan.runs.map(({ job, period, why }) => [job, period, prose(why)]),
          ),
          notes,
        ],
        confirmation: {
          label: `Run ${quantity(plan.runs.length, 'job')}`,
          basis: input,
          async carryOut() {
            await startAlone(actor.client, FUXI_REPAIR, name, input);
            return pageUrl('calendar', { job: name, day: plan.runs.find(({ job }) => job === name)?.date.slice(0, 10) });
          },
        },
      };
    },
  };
};
