import { quantity } from '../../base/units.ts';
import type { KuafuClient } from '../../kuafu/contract.ts';
import { severityOf } from '../core/fsck.ts';
import type { FsckPage, FsckProblem } from '../repair-contract.ts';
import { connectMasters } from './masters.ts';

export interface FsckOptions {
  /** The file or directory to check. @default '/' */
  path?: string;
  /** Chunk servers read all data of every replica, not only its header. @default false */
  verify?: boolean;
  onProgress?: (report: FsckReport) => void;
}

export interface FsckReport {
  path: string;
  /** True if there are at most warnings: as far as was checked, all files are readable and have as many replicas as possible. */
  clean: boolean;
  files: number;
  chunks: number;
  replicas: number;
  bytes: number;
  verifiedBytes: number;
  problems: (FsckProblem & { severity: 'error' | 'warning' })[];
}

const PAGE_SIZE = 2_000;
/** The time limit for a page of chunks. It is enough to read 256 MiB of replicas. */
const PAGE_TIMEOUT_MS = 10 * 60_000;

/** Checks the metadata in Postgres and the chunk servers' replicas for all files at and below a path; at the root, quota usage too. Read-only. */
export async function fsck(kuafu: KuafuClient, cluster: string, options: FsckOptions = {}): Promise<FsckReport> {
  const { path = '/', verify = false, onProgress } = options;
  const masters = connectMasters(kuafu, cluster);
  const report: FsckReport = { path, clean: true, files: 0, chunks: 0, replicas: 0, bytes: 0, verifiedBytes: 0, problems: [] };
  const unresponsiveNodes = new Set<string>();
  const unverified = new Set<string>();
  const addProblems = (problems: readonly FsckProblem[]): void => {
    for (const problem of problems) {
      // Each page names the servers that could not check their replicas. Report each of them once.
      if (problem.kind === 'unverified' && problem.chunk === undefined) {
        if (problem.nodes.every((node) => unverified.has(node))) continue;
        for (const node of problem.nodes) unverified.add(node);
      }
      const severity = severityOf(problem.kind);
      report.problems.push({ ...problem, severity });
      if (severity === 'error') report.clean = false;
    }
  };
  const walk = async (page: (after: string | undefined) => Promise<FsckPage>): Promise<void> => {
    for (let after: string | undefined, first = true; first || after !== undefined; first = false) {
      const { next, problems, silent: newlySilent = [], ...counts } = await page(after);
      for (const node of newlySilent) unresponsiveNodes.add(node);
      for (const name of ['files', 'chunks', 'replicas', 'bytes', 'verifiedBytes'] as const) report[name] += counts[name];
      addProblems(problems);
      onProgress?.(report);
      after = next;
    }
  };
  await walk((after) => masters.fsckFiles({ path, limit: PAGE_SIZE, ...(after === undefined ? {} : { after }) }));
  await walk((after) =>
    masters.fsckChunks(
      { path, limit: PAGE_SIZE, verify, silent: [...unresponsiveNodes], ...(after === undefined ? {} : { after }) },
      { timeoutMs: PAGE_TIMEOUT_MS },
    ),
  );
  if (path === '/') {
    const { drifted } = await masters.checkQuotas({ repair: false });
    addProblems(
      drifted.map(({ path, kept, found }) => ({
        kind: 'quota' as const,
        path,
        nodes: [],
        detail: `${quantity(kept.files, 'file')} and ${quantity(kept.bytes, 'byte')} are recorded, but there are ${quantity(found.files, 'file')} and ${quantity(found.bytes, 'byte')}`,
      })),
    );
  }
  return report;
}
