import { expect, it } from 'vitest';
import { QUIET_MS, quietState, renamedState, type SeenFile } from '../../../../../services/fuxi/core/node/checkpoint-state.ts';

/** `name@time`, and then `open`, `closed` or `renamed`, or the renamed directory. */
function filesOf(text: string): SeenFile[] {
  return text.split(', ').map((each) => {
    const [, name, time, how] = /^(.+)@(\d+) ?(.*)$/.exec(each)!;
    const renamed = ['', 'open', 'closed'].includes(how!) ? undefined : { name: how === 'renamed' ? name! : how!, atMs: Number(time) };
    return { name: name!, identity: time!, size: 1, changedAtMs: Number(time), renamed, isOpen: { open: true, closed: false }[how!] };
  });
}
const savedOf = (text: string) => new Map(text ? filesOf(text).map((file) => [file.name, file]) : []);
const namesOf = (files: SeenFile[] | undefined) => files?.map(({ name }) => name).join(' ');

it.each([
  ['model@1 closed, step@2 closed', '', 'model step'],
  ['model@1 closed, optimizer@2 open', '', undefined],
  ['model@1 closed, train.log@2 open, runs/events.tfevents.1@3 closed', '', 'model runs/events.tfevents.1'],
  ['model@1', '', undefined],
  ['s-1/a@1, s-1/b@1, s-2/a@2 closed', 's-1/a@1, s-1/b@1', undefined],
  ['s-1/a@1, s-1/b@1, s-2/a@2 closed, s-2/b@2 closed', 's-1/a@1, s-1/b@1', 's-1/a s-1/b s-2/a s-2/b'],
  ['s-2/a@2 s-2', 's-1/a@1, s-1/b@1', 's-2/a'],
])('a quiet directory with %s, after the state %j, gives %j', (files, saved, expected) => {
  expect(namesOf(quietState(filesOf(files), savedOf(saved), QUIET_MS))).toBe(expected);
  expect(quietState(filesOf(files), savedOf(saved), QUIET_MS - 1)).toBeUndefined();
});

it.each([
  ['state@1 renamed, half@2', '', 'state'],
  ['s-1/a@1 s-1, s-1/b@1 s-1, new/a@2 closed', '', 's-1/a s-1/b'],
  ['model@2 closed, latest@3 renamed', 'model@1, latest@1', 'model latest'],
  ['model@4, latest@3 renamed', 'model@1, latest@1', undefined],
  ['s-1/a@1 closed, s-1/b@3 open, scores@2 renamed', '', 'scores'],
  ['model@2 closed', 'model@1', undefined],
  ['state@2 renamed, train.log@3', 'state@1, train.log@1', 'state'],
  ['rows.csv@2 renamed', '', 'rows.csv'],
])('a busy directory with %s, after the state %j, gives %j', (files, saved, expected) => {
  expect(namesOf(renamedState(filesOf(files), savedOf(saved), false))).toBe(expected);
});

it('a file that has shrunk is saved only after a minute', () => {
  const [before, after] = filesOf('model@1, model@2 closed');
  const saved = new Map([['model', { ...before!, size: 10_000 }]]);
  const stateOf = (size: number, quietMs: number) => namesOf(quietState([{ ...after!, size }], saved, quietMs));
  expect([stateOf(9_900, QUIET_MS), stateOf(5_000, QUIET_MS), stateOf(5_000, 60_000)]).toEqual(['model', undefined, 'model']);
});

it('a gang saves only what is renamed at the top', () => {
  expect(namesOf(renamedState(filesOf('notes@1 closed, s-1/a@2 s-1, out/s-1/a@2 out/s-1'), new Map(), true))).toBe('s-1/a');
});
