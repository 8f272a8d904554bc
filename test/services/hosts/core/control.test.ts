import fc from 'fast-check';
import { expect, it } from 'vitest';
import type { ControlHost, Member } from '../../../../services/hosts/contract.ts';
import { type ControlStep, controlSteps, REPLACE_AFTER_MS } from '../../../../services/hosts/core/control.ts';

/** A cluster that takes every step, and checks after each that a majority of its voters runs. */
class Model {
  members: Member[] = [];
  downMs = new Map<string, number>();
  control: ControlHost[] = [{ name: 'h0', address: '', nuwaId: 'first' }];
  group: { id: string; role: 'voter' | 'learner' }[] = [{ id: 'first', role: 'voter' }];
  #joined = 0;
  #appointed = 0;

  constructor(hosts: number) {
    for (let i = 0; i < hosts; i++) this.join();
  }

  join(rack = 'a') {
    this.members.push({ name: `h${this.#joined}`, id: '', address: '', rack, joinedAtMs: this.#joined++ });
    this.settle();
  }

  voters = () => this.group.filter(({ role }) => role === 'voter');
  runningVoters = () => this.control.filter(({ name, nuwaId }) => !this.downMs.has(name) && this.voters().some(({ id }) => id === nuwaId));
  names = () => this.control.map(({ name }) => name);

  settle() {
    for (let count = 0, [step] = controlSteps(this); step; [step] = controlSteps(this)) {
      this.#take(step);
      expect(this.runningVoters().length * 2, JSON.stringify(step)).toBeGreaterThan(this.voters().length);
      expect(count++).toBeLessThan(20);
    }
  }

  #take(step: ControlStep) {
    if (step.kind === 'appoint') this.control.push({ ...step.member, nuwaId: `n${this.#appointed++}` });
    if (step.kind === 'dismiss') this.control = this.control.filter((each) => each !== step.host);
    if (step.kind === 'addServer') this.group.push({ id: step.host.nuwaId, role: 'learner' });
    if (step.kind === 'promoteServer') this.group.find(({ id }) => id === step.id)!.role = 'voter';
    if (step.kind === 'removeServer') this.group = this.group.filter(({ id }) => id !== step.id);
    if (step.kind === 'removeMember') this.members = this.members.filter((each) => each !== step.member);
  }
}

it.each([
  [1, 1],
  [2, 1],
  [3, 3],
  [19, 3],
  [20, 5],
])('%i hosts have %i voters', (hosts, voters) => {
  expect(new Model(hosts).voters()).toHaveLength(voters);
});

it('keeps a control host through a reboot, and replaces it later by a host of another rack', () => {
  const model = new Model(4);
  model.join('b');
  model.downMs.set('h0', REPLACE_AFTER_MS - 1);
  model.settle();
  expect(model.names()).toEqual(['h0', 'h1', 'h2']);
  model.downMs.set('h0', REPLACE_AFTER_MS);
  model.settle();
  expect(model.names()).toEqual(['h1', 'h2', 'h4']);
});

it('keeps a majority while hosts join, leave, die and return, and has three voters whenever three hosts are up', () => {
  const events = fc.array(fc.tuple(fc.constantFrom('join', 'leave', 'die', 'return', 'remove'), fc.nat()), {
    minLength: 30,
    maxLength: 60,
  });
  fc.assert(
    fc.property(fc.constantFrom(1, 3, 4, 19), events, (hosts, all) => {
      const model = new Model(hosts);
      for (const [event, index] of all) {
        const member = model.members[index % model.members.length]!;
        const isDown = model.downMs.has(member.name);
        const canSpareOne = (model.runningVoters().length - 1) * 2 > model.voters().length;
        if (event === 'join') model.join();
        if (event === 'leave' && !isDown && model.members.length > 1 && (canSpareOne || model.downMs.size === 0)) member.isLeaving = true;
        if (event === 'die' && canSpareOne) model.downMs.set(member.name, REPLACE_AFTER_MS);
        if (event === 'remove' && isDown) {
          model.members = model.members.filter((each) => each !== member);
          model.control = model.control.filter(({ name }) => name !== member.name);
        }
        if (event === 'return' || event === 'remove') model.downMs.delete(member.name);
        model.settle();
        expect(model.members.filter(({ isLeaving }) => isLeaving)).toEqual([]);
        if (model.members.length - model.downMs.size >= 3) expect(model.runningVoters().length).toBeGreaterThanOrEqual(3);
      }
    }),
  );
});
