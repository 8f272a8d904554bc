import type { StageDraft } from './fragment.ts';

/**
 * Inlines a stage into its only reader if no rows move between instances: both run in one instance (`whole`), or each instance keeps its rows
 * (`own`). The planner can't do this earlier, because a fragment that is read twice may have readers in several stages.
 */
export function mergeStages(stages: readonly StageDraft[]): StageDraft[] {
  const remaining = [...stages];
  // Go backwards, so that a reader is complete before a stage is merged into it.
  for (let i = remaining.length - 2; i >= 0; i--) {
    const stage = remaining[i]!;
    const readers = remaining.flatMap((reader, index) =>
      Object.entries(reader.reads).flatMap(([name, read]) =>
        'stage' in read && read.stage === stage.name ? [{ reader, index, name, read }] : [],
      ),
    );
    const [only] = readers;
    if (readers.length !== 1 || !only || !isSameInstance(stage, only.reader, only.read.rows)) continue;
    const { [only.name]: _, ...others } = only.reader.reads;
    remaining[only.index] = {
      ...only.reader,
      divisible: [],
      reads: { ...stage.reads, ...others },
      ctes: new Map([...stage.ctes, [only.name, `(${stage.select})`], ...only.reader.ctes]),
    };
    remaining.splice(i, 1);
  }
  return remaining;
}

function isSameInstance(stage: StageDraft, reader: StageDraft, rows: 'partition' | 'all'): boolean {
  if (stage.spread.kind !== reader.spread.kind) return false;
  return stage.spread.kind === 'whole' ? rows === 'all' : rows === 'partition' && stage.sends === 'own';
}
