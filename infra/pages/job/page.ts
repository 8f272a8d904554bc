import type { Page } from '../contract.ts';
import { hint } from '../widgets.ts';
import { renderAttempts } from './attempts.ts';
import { renderBuilt } from './built.ts';
import { renderDependents } from './dependents.ts';
import { renderDiff } from './diff.ts';
import { renderOutputFiles } from './files.ts';
import { renderLogs } from './logs.ts';
import { ofRun } from './run.ts';
import { renderSummary } from './summary.ts';
import { renderGraph, renderTasks } from './tasks.ts';

const MISSING = hint('Temporal has no such job. It forgets a job some time after its end; the calendar keeps its outcome.');

export const jobPage: Page = ({ id, run }): ReturnType<Page> =>
  id === undefined || (run !== undefined && !/^[\da-f-]{36}$/i.test(run))
    ? {
        title: 'Job',
        sections: { summary: { render: async () => hint('This address names no job. Choose one in the overview or in the calendar.') } },
      }
    : {
        title: id,
        sections: {
          summary: { render: ofRun(renderSummary, MISSING) },
          diff: { render: ofRun(renderDiff) },
          graph: { render: ofRun(renderGraph) },
          built: { render: ofRun(renderBuilt) },
          files: { render: ofRun(renderOutputFiles), isSlow: true },
          attempts: { render: ofRun(renderAttempts), isSlow: true },
          logs: { render: ofRun(renderLogs), isSlow: true },
          dependents: { render: renderDependents, isSlow: true },
          tasks: { render: ofRun(renderTasks) },
        },
      };
