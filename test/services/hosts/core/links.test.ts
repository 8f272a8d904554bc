import { describe, expect, it } from 'vitest';
import type { Random } from '../../../../services/base/random.ts';
import { CONNECTED, type Isolation, nextIsolation, ROUND_MS, ROUNDS, viewsIn } from '../../../../services/hosts/core/links.ts';
import type { View } from '../../../../services/hosts/links-contract.ts';
import { seededRandom } from '../../../helpers/seeded-random.ts';
import { RUN_SEED, seeds } from '../../../helpers/seeds.ts';

/** One host may have to rejoin before another can isolate itself. Each step takes a few rounds to become known. */
const SETTLE_ROUNDS = ROUNDS.rejoin + ROUNDS.cut + 8;

interface Agent {
  isolation: Isolation;
  own: View;
  others: View[];
}

/** Agents that take their rounds in a random order, on a network with cuts. */
class Network {
  readonly names: string[];
  control: string[];
  readonly cuts = new Set<string>();
  readonly dead = new Set<string>();
  primary = '';
  changes = 0;
  readonly #agents = new Map<string, Agent>();
  readonly #random: Random;

  constructor(count: number, random = seededRandom(RUN_SEED)) {
    this.control = this.names = [...'abcde'.slice(0, count)];
    this.#random = random;
    for (const name of this.names) this.#boot(name);
    this.run(3);
  }

  get isolated(): string[] {
    return this.names.filter((name) => this.#agents.get(name)!.isolation.isIsolated);
  }

  isLinked = (a: string, b: string): boolean => !this.dead.has(a) && !this.dead.has(b) && !this.cuts.has([a, b].sort().join(''));

  toggleCut(a: string, b: string): void {
    const pair = [a, b].sort().join('');
    if (a !== b && !this.cuts.delete(pair)) this.cuts.add(pair);
  }

  togglePower(name: string): void {
    if (!this.dead.delete(name)) this.dead.add(name);
    this.#boot(name);
  }

  run(rounds: number): void {
    for (let round = 0; round < rounds; round++)
      for (const left = this.names.filter((name) => !this.dead.has(name)); left.length > 0; ) {
        this.#step(left.splice(this.#random.int(left.length), 1)[0]!);
        if (2 * this.isolated.length >= this.names.length) throw new Error(`most hosts are isolated: ${this.isolated}`);
      }
  }

  #boot(name: string): void {
    this.#agents.set(name, {
      isolation: CONNECTED,
      own: { name, reaches: [], misses: [], isIsolated: false, hasPrimary: false },
      others: [],
    });
  }

  #step(name: string): void {
    const before = this.#agents.get(name)!;
    const reaches = this.control.filter((other) => other !== name && this.isLinked(name, other));
    const answers = reaches
      .map((other) => this.#agents.get(other)!)
      .map(({ own, others }) => [own, ...others.filter((view) => own.reaches.includes(view.name))]);
    const [own, others] = [{ ...before.own, reaches, hasPrimary: name === this.primary }, viewsIn(answers, name)];
    const isolation = nextIsolation(before.isolation, { control: this.control, own, others });
    if (isolation.isIsolated !== own.isIsolated) this.changes++;
    this.#agents.set(name, { isolation, own: { ...own, isIsolated: isolation.isIsolated }, others });
  }
}

/** The model, which sees the whole network: the size of the largest set of hosts that all reach each other. */
function largestClique({ names, isLinked }: Network): number {
  const sets = Array.from({ length: 2 ** names.length }, (_, bits) => names.filter((_, i) => bits & (1 << i)));
  return Math.max(...sets.filter((set) => set.every((a) => set.every((b) => isLinked(a, b)))).map(({ length }) => length));
}

it.each([3, 4, 5])('%i hosts end every partial partition that leaves a majority, and then keep still', (count) => {
  for (let seed = RUN_SEED; seed < RUN_SEED + seeds(200); seed++) {
    const random = seededRandom(seed);
    const network = new Network(count, random);
    const { names, isLinked } = network;
    const any = (): string => names[random.int(count)]!;
    for (let phase = 0; phase < 4; phase++) {
      for (let faults = 1 + random.int(4); faults > 0; faults--) {
        const kind = random.int(6);
        if (kind === 0) network.togglePower(any());
        else if (kind === 1) network.primary = any();
        else network.toggleCut(any(), any());
        network.run(random.int(ROUNDS.cut + 4));
      }
      network.run(SETTLE_ROUNDS);
      const { isolated, changes } = network;
      const peersOf = (a: string): string[] => names.filter((b) => !isolated.includes(a) && !isolated.includes(b) && isLinked(a, b));
      const serving = names.map(peersOf).find((peers) => 2 * peers.length > count) ?? [];
      const state = `seed ${seed}: cuts ${[...network.cuts]}, dead ${[...network.dead]}, isolated ${isolated}`;
      if (2 * largestClique(network) <= count) expect(isolated, state).toEqual([]);
      else {
        expect(serving.length, state).toBe(largestClique(network));
        for (const name of serving) expect(peersOf(name), state).toEqual(serving);
      }
      network.run(2 * ROUNDS.rejoin);
      expect(network.changes, state).toBe(changes);
    }
    network.cuts.clear();
    network.run(ROUNDS.rejoin + 4);
    expect(network.isolated, `seed ${seed}`).toEqual([]);
  }
});

it.each([3, 5])('of %i hosts, none is isolated because hosts die and return', (count) => {
  const random = seededRandom(RUN_SEED);
  const network = new Network(count, random);
  for (let step = 0; step < seeds(2_000); step++) {
    network.togglePower(network.names[random.int(count)]!);
    network.run(1 + random.int(ROUNDS.rejoin));
  }
  expect(network.changes).toBe(0);
});

describe('of two hosts that are cut from each other', () => {
  function cutNetwork(primary = 'a'): Network {
    const network = Object.assign(new Network(3), { primary });
    network.toggleCut('a', 'b');
    network.run(48_000 / ROUND_MS);
    return network;
  }

  it.each([
    ['a', 'b'],
    ['b', 'a'],
    ['c', 'b'],
  ])('with the primary on %s, %s is isolated within 48 s', (primary, isolated) => {
    expect(cutNetwork(primary).isolated).toEqual([isolated]);
  });

  it('none is isolated while databases change their standbys, and a failover does not restart the wait', () => {
    const network = Object.assign(new Network(3), { primary: 'a' });
    network.toggleCut('a', 'b');
    network.run(21_000 / ROUND_MS);
    network.primary = 'b';
    network.run(18_000 / ROUND_MS);
    expect(network.isolated).toEqual([]);
    network.run(9_000 / ROUND_MS);
    expect(network.isolated).toEqual(['a']);
  });

  it('the isolated one stays so while the link comes and goes', () => {
    const network = cutNetwork();
    for (let i = 0; i < 40; i++) {
      network.toggleCut('a', 'b');
      network.run(ROUNDS.rejoin - 4);
    }
    expect(network.changes).toBe(1);
  });

  it('the isolated one rejoins early when the other dies', () => {
    const network = cutNetwork();
    network.togglePower('a');
    network.run(ROUNDS.rescue + 2);
    expect(network.isolated).toEqual([]);
  });

  it('the isolated one waits for the link even if it has lost its control roles', () => {
    const network = cutNetwork();
    network.control = ['a', 'c'];
    network.run(SETTLE_ROUNDS);
    expect(network.isolated).toEqual(['b']);
    network.cuts.clear();
    network.run(ROUNDS.rejoin);
    expect(network.isolated).toEqual([]);
  });
});
