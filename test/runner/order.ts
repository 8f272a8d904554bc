import { BaseSequencer, type TestSpecification } from 'vitest/node';

/** Their files take longest, each in a single process. At the end they would leave the other cores idle. */
const FIRST = [
  'simulation/',
  'infra/cli-dayu.',
  'cluster/databases.',
  'cluster/services.',
  'cluster/jobs.',
  'cluster/kill.',
  'cluster/monitoring.',
  'cluster/backup.',
];

export class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const isLong = ({ moduleId }: TestSpecification): boolean => FIRST.some((part) => moduleId.includes(`/test/${part}`));
    const others = await super.sort(files.filter((file) => !isLong(file)));
    return [...files.filter(isLong), ...others];
  }
}
