import type { Command } from 'commander';
import { withClusterConnection } from '../../connect/cluster.ts';
import { dayuMasterOf } from '../../connect/dayu.ts';
import { onTemporal, type Temporal } from '../../connect/temporal.ts';
import { deployedJobOf, readVersions, type Versions } from '../../pipelines/versions.ts';
import { action } from '../../terminal/action.ts';
import type { VerbOptions } from '../../terminal/answer.ts';
import { renderTable } from '../../terminal/table.ts';
import { withSetOption } from '../fuxi/job-values.ts';
import { describeSchedule } from '../fuxi/schedule-view.ts';
import { registerKeep } from '../shared/run-keeper.ts';
import { withWaitOptions } from '../shared/start-workflow.ts';
import { type Verb, verb } from '../shared/verb.ts';
import { deployPipeline, removePipeline } from './deploy-pipeline.ts';
import { STOP_MS_MAX } from './pipeline-service.ts';
import { runHere, startDeployed } from './run-pipeline.ts';

type ListedPipeline = Versions & { name: string };

const withRunOptions = (command: Verb): Verb =>
  withSetOption(command)
    .option('--date <date>', 'the date of the run, such as 2026-01-31 or 2026-01-31T02:15 (default: now)')
    .option('--fresh', 'run all steps, also those whose programs and inputs are unchanged');

/** `feitian pipeline …`. Each run is a job, so `feitian job` shows, cancels and backfills them. */
export function register(program: Command): void {
  const pipeline = program.command('pipeline').description('workflows in TypeScript whose steps run as jobs');

  withRunOptions(
    verb(
      pipeline,
      'run <file>',
      'run a pipeline once, with a worker on this computer; Ctrl-C cancels it',
      'feitian pipeline run daily.ts --date 2026-01-31',
      'feitian pipeline run reports.ts#weekly --set region=eu',
    ),
  )
    .option('--watch', 'show what the programs of its steps print')
    .answer(runHere);

  withSetOption(
    verb(
      pipeline,
      'deploy <file>',
      'host a pipeline in the cluster, with its schedule; open runs keep their version',
      'feitian pipeline deploy daily.ts',
    ),
  ).answer(
    deployPipeline,
    ({ name, version, schedule }) => `${name} is deployed as version ${version}${schedule ? `\n${describeSchedule(schedule)}` : ''}`,
  );

  withWaitOptions(
    withRunOptions(
      verb(pipeline, 'start <name>', 'start a run of a deployed pipeline', 'feitian pipeline start daily --date 2026-01-31 --wait'),
    ),
  ).answer(startDeployed);

  verb(pipeline, 'list', 'list the deployed pipelines, with their versions and open runs', 'feitian pipeline list').run(
    onTemporal,
    list,
    pipelineTable,
  );

  verb(
    pipeline,
    'remove <name>',
    'remove the worker and the schedule of a pipeline; its outputs stay',
    'feitian pipeline remove daily',
  ).run(onTemporal, removePipeline, ({ name }) => `${name} is removed`);

  registerKeep(pipeline, 'pipeline', STOP_MS_MAX, async () => (await import('../../pipelines/host.ts')).startHost);
  pipeline
    .command('work', { hidden: true })
    .action(action(async () => (await import('../../pipelines/isolated-worker.ts')).runIsolatedWorker()));
}

async function list({ client }: Temporal, { dir }: VerbOptions): Promise<ListedPipeline[]> {
  const { applications } = await withClusterConnection(dir, (connection) => dayuMasterOf(connection).applications({}));
  const names = applications.flatMap((each) => (deployedJobOf(each)?.document.name as string | undefined) ?? []);
  return Promise.all(names.map(async (name) => ({ name, ...(await readVersions(client, name)) })));
}

function pipelineTable(pipelines: ListedPipeline[]): string {
  if (pipelines.length === 0) return 'no pipelines are deployed';
  const rows = pipelines.map(({ name, current = '', open, draining }) => [name, current, String(open.length), draining.join(', ')]);
  return renderTable(['pipeline', 'version', 'open runs', 'draining'], rows);
}
