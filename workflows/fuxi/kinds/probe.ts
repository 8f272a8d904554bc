/** A probe connects to a database or bucket, and reports what it finds. */

import type { ProbeProgram } from '../../../services/fuxi/connections-contract.ts';
import type { PlannedRun } from '../../../services/fuxi/core/job-master/job-run.ts';
import type { JobResult } from '../../../services/fuxi/progress-contract.ts';
import type { TaskKind } from './task-kind.ts';

export const PROBE: TaskKind<ProbeProgram> = { result: probesOf };

/** The answers of the sources of mirrors. */
function probesOf({ job, state }: PlannedRun): Pick<JobResult, 'probes'> {
  const probes = Object.values(job.tasks).filter(({ program }) => program.kind === 'probe' && program.mirror);
  return probes.length > 0 ? { probes: Object.fromEntries(probes.map(({ name }) => [name, state.reportOf(name)])) } : {};
}
