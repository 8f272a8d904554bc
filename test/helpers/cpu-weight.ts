import { existsSync, mkdirSync, readdirSync, readFileSync, readlinkSync, rmdirSync, writeFileSync } from 'node:fs';
import { tryOr } from '../../services/base/errors.ts';

const ROOT = '/sys/fs/cgroup/cpu';
const GROUP = `${ROOT}/feitian-test-host`;

/**
 * Gives all processes in the network namespace of `pid` together the scheduling weight of one. They still get all CPU time that is idle. Does nothing
 * without the CPU controller of cgroup v1. @returns a function that undoes it
 */
export function shareOneWeight(pid: string): () => void {
  if (!existsSync(`${ROOT}/cpu.shares`)) return () => {};
  const networkOf = (each: string) => tryOr(() => readlinkSync(`/proc/${each}/ns/net`), undefined);
  const move = (pids: string[], to: string): void => {
    for (const each of pids) tryOr(() => writeFileSync(`${to}/cgroup.procs`, each), undefined);
  };
  const network = readlinkSync(`/proc/${pid}/ns/net`);
  mkdirSync(GROUP, { recursive: true });
  move(
    readdirSync('/proc').filter((each) => networkOf(each) === network),
    GROUP,
  );
  return () => {
    move(readFileSync(`${GROUP}/cgroup.procs`, 'utf8').split('\n').filter(Boolean), ROOT);
    tryOr(() => rmdirSync(GROUP), undefined);
  };
}
