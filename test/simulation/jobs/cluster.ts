/** The real FuxiMaster over models of nodes. It restarts, and nodes die. Checks that no container leaks. */
import assert from 'node:assert/strict';
import { silentLogger } from '../../../services/base/log.ts';
import { NODE_LEVEL } from '../../../services/fuxi/labels-contract.ts';
import { FuxiMaster } from '../../../services/fuxi/master/master.ts';
import { createExchange } from '../../../services/fuxi/master/ops/exchange.ts';
import type { Outbox } from '../../../services/fuxi/master/outbox.ts';
import { type Exchange, exchangeSchema } from '../../../services/fuxi/master-contract.ts';
import { nodeOf } from '../../services/fuxi/master/pool-builders.ts';
import type { Agenda } from './agenda.ts';
import type { Nodes } from './nodes.ts';
import type { ActivityCall, Run, Temporal } from './temporal.ts';

/** Longer than the delays and losses of any few activities in a row. */
const SETTLE_MS = 60_000;

export class Cluster {
  readonly #agenda: Agenda;
  readonly #temporal: Temporal;
  readonly #nodes: Nodes;
  #master: FuxiMaster;
  #epoch = 0;
  /** An exchange that comes after its sender has given up on it can get containers. They return when the run ends. */
  readonly #hasLateExchange = new Set<string>();
  #idleSinceMs = new Map<string, number>();

  constructor(agenda: Agenda, temporal: Temporal, nodes: Nodes) {
    this.#agenda = agenda;
    this.#temporal = temporal;
    this.#nodes = nodes;
    this.#master = this.#startMaster();
    temporal.onRunEnded.push((run) => this.#onRunEnded(run));
  }

  exchange = (request: Exchange, { run, isSettled }: ActivityCall): unknown => {
    this.#agenda.note(`${run.workflowId} wants ${request.want} for ${request.task} in epoch ${request.epoch}, after ${request.ended}`);
    if (isSettled) this.#hasLateExchange.add(run.runId);
    if (run.ended) this.#forgetLater(run);
    return createExchange(this.#master, () => {})(exchangeSchema.parse(request));
  };

  restartMaster(): void {
    this.#agenda.note('FuxiMaster restarts');
    this.#master.close();
    this.#master = this.#startMaster();
  }

  killNode(): void {
    const node = this.#agenda.oneOf(...this.#nodes.incarnations.keys());
    this.#agenda.note(`${node} dies`);
    this.#nodes.kill(node);
    this.#agenda.after(this.#agenda.random.int(6_000), () => this.#register(this.#master, node));
  }

  /** Call it every few seconds. */
  assertNoIdleContainers(): void {
    const nowMs = this.#agenda.nowMs();
    const { containers, requesters } = this.#master.pool;
    const idle = [...containers.values()].filter(
      ({ id, requester }) => !this.#nodes.isBusy(id) && !this.#hasLateExchange.has(requesters.get(requester)!.taskRunId),
    );
    this.#idleSinceMs = new Map(idle.map(({ id }) => [id, this.#idleSinceMs.get(id) ?? nowMs]));
    for (const { id, requester } of idle)
      assert(nowMs - this.#idleSinceMs.get(id)! < SETTLE_MS, `a container leaks: ${requester} leaves ${id} idle`);
  }

  #startMaster(): FuxiMaster {
    const agenda = this.#agenda;
    let lastAtMs = 0;
    // Its signals arrive in order, but those of the master before may come between them.
    const send: Outbox['send'] = async (to, name, payload) => {
      lastAtMs = Math.max(lastAtMs, agenda.nowMs() + agenda.latency());
      agenda.after(lastAtMs - agenda.nowMs(), () => {
        if (!this.#temporal.signal(to.taskWorkflowId, to.taskRunId, name, payload)) master.handle({ kind: 'gone', taskMaster: to });
      });
    };
    const master = new FuxiMaster({ epoch: ++this.#epoch, outbox: { send } as Outbox, clock: agenda, log: silentLogger });
    for (const node of this.#nodes.incarnations.keys()) this.#register(master, node);
    const running = this.#temporal.openRuns.filter(({ workflowType, phase }) => workflowType === 'fuxiTask' || phase === 'running');
    const taskMasters = running.map(taskMasterOf);
    master.handle({ kind: 'expect', taskMasters });
    for (const taskMaster of taskMasters) void master.resync(taskMaster);
    agenda.after(SETTLE_MS, () => {
      const silent = master === this.#master ? [...(master.pool.recovering?.expected ?? [])] : [];
      assert.deepEqual(silent, [], `a new FuxiMaster gets no answer from ${silent}`);
    });
    return master;
  }

  #register(master: FuxiMaster, node: string): void {
    const incarnation = String(this.#nodes.incarnations.get(node));
    master.handle({ kind: 'nodeUp', node: nodeOf(node, 3, { incarnation, labels: NODE_LEVEL }) });
  }

  #onRunEnded(run: Run): void {
    const held = [...this.#master.pool.requesters.values()].filter(
      ({ taskRunId, containers }) => taskRunId === run.runId && containers.size > 0,
    );
    if (!this.#hasLateExchange.has(run.runId)) assert.equal(held.length, 0, `a container leaks: ${held[0]?.key} ends without returning it`);
    this.#forgetLater(run);
  }

  #forgetLater(run: Run): void {
    this.#agenda.after(1_000, () => this.#master.handle({ kind: 'gone', taskMaster: taskMasterOf(run) }));
  }
}

const taskMasterOf = ({ workflowId, runId }: Run) => ({ taskWorkflowId: workflowId, taskRunId: runId });
