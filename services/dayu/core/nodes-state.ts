/** The state of a workflow that adds nodes (expand) or removes them (shrink). Nodes that are unfinished when it ends early are marked `kept`. */
import { LongWorkState } from '../../base/long-state.ts';
import { DayuError } from '../contract.ts';
import type { MoveStep, NodeProgress, NodesPhase, NodesPlan, NodesProgress, NodesResult } from '../nodes-contract.ts';

const FINAL_PHASES: readonly NodesPhase[] = ['done', 'aborted', 'failed', 'cancelled'];
/** After draining, a shrink always completes: it stops the nodes' services and jobs (`leaving`), then the nodes (`removing`). */
const UNABORTABLE_PHASES: readonly NodesPhase[] = ['leaving', 'removing', ...FINAL_PHASES];

export class NodesState extends LongWorkState<NodesPhase> {
  readonly kind: NodesProgress['kind'];
  plan: NodesPlan | undefined;
  /** An abort was requested. The current step is finished first. */
  aborting = false;
  readonly #nodes = new Map<string, NodeProgress>();

  constructor(kind: NodesProgress['kind'], nodes: readonly { id: string; rack: string }[], nowMs: number) {
    super('checking', nowMs);
    this.kind = kind;
    for (const { id, rack } of nodes)
      this.#nodes.set(id, { rack, state: 'waiting', replicasMoved: 0, bytesMoved: 0, replicasLeft: 0, bytesLeft: 0 });
  }

  get #code(): 'InvalidExpand' | 'InvalidShrink' {
    return this.kind === 'expand' ? 'InvalidExpand' : 'InvalidShrink';
  }

  has(id: string): boolean {
    return this.#nodes.has(id);
  }

  /** Updates a node. The previous message is removed unless there is a new one. */
  set(id: string, { message, ...changed }: Partial<NodeProgress>): void {
    const { message: _, ...node } = this.#nodes.get(id)!;
    this.#nodes.set(id, { ...node, ...changed, ...(message ? { message } : {}) });
  }

  recordMove(id: string, step: MoveStep): void {
    const { replicasMoved, bytesMoved } = this.#nodes.get(id)!;
    this.set(id, {
      replicasMoved: replicasMoved + step.replicasMoved,
      bytesMoved: bytesMoved + step.bytesMoved,
      replicasLeft: step.replicasLeft,
      bytesLeft: step.bytesLeft,
      message: step.waiting,
    });
  }

  override finish(phase: NodesPhase, reason: string, nowMs: number): void {
    super.finish(phase, reason, nowMs);
    for (const [id, { state }] of this.#nodes) if (state !== 'done') this.set(id, phase === 'done' ? { state: 'done' } : { state: 'kept' });
  }

  assertCanAbort(): void {
    if (this.aborting) throw new DayuError(this.#code, 'it is already being aborted');
    if (!UNABORTABLE_PHASES.includes(this.unpausedPhase)) return;
    if (this.hasEnded) throw new DayuError(this.#code, `it is already ${this.phase}`);
    throw new DayuError(this.#code, 'its nodes are already leaving, so it is too late to abort');
  }

  get canAbort(): boolean {
    return !UNABORTABLE_PHASES.includes(this.unpausedPhase);
  }

  progress(): NodesProgress {
    const { kind, phase, rate, times } = this;
    return {
      kind,
      phase,
      nodes: Object.fromEntries(this.#nodes),
      ...(rate === undefined ? {} : { bytesPerSecond: rate }),
      ...this.#reason,
      ...times,
    };
  }

  get #reason(): { reason?: string } {
    return this.message ? { reason: this.message } : {};
  }

  result(outcome: NodesResult['outcome'], underReplicated: number): NodesResult {
    const nodes = [...this.#nodes].map(([id, { rack, replicasMoved, bytesMoved }]) => [id, { rack, replicasMoved, bytesMoved }]);
    return { outcome, nodes: Object.fromEntries(nodes), underReplicated, ...this.#reason };
  }
}
