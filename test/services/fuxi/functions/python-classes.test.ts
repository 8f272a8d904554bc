import { describe, expect, test } from 'vitest';
import { lacks } from '../../../helpers/requirements.ts';
import { callFit } from './function-server.ts';

describe.skipIf(lacks('python3'))('a Python class', () => {
  test.each([
    ['keeps the current loop', '', 'self.loop = asyncio.get_event_loop()'],
    ['needs a running loop', '', 'self.loop = asyncio.get_running_loop()'],
    ['sets a loop', '', 'self.loop = asyncio.new_event_loop(); asyncio.set_event_loop(self.loop)'],
    ['runs the loop', '', 'self.loop = asyncio.get_event_loop(); self.loop.run_until_complete(asyncio.sleep(0))'],
    ['calls asyncio.run', '', 'self.loop = asyncio.get_event_loop(); asyncio.run(asyncio.sleep(0))'],
    ['follows asyncio.run', 'asyncio.run(asyncio.sleep(0))', 'self.loop = asyncio.get_event_loop()'],
    ["takes its module's loop", 'loop = asyncio.new_event_loop(); asyncio.set_event_loop(loop)', 'self.loop = loop'],
  ])('is constructed and called on one event loop if its constructor %s', async (_, prelude, body) => {
    const source = `import asyncio
${prelude}
class fit:
    def __init__(self): ${body}; print('made')
    async def __call__(self):
        assert self.loop is asyncio.get_running_loop()
        return {'n': 1}`;
    expect(await callFit({ 'model.py': source }, { attempts: 2, hasOutput: false })).toEqual({ result: 1, log: 'made\n' });
  });

  test('is not constructed again after an error of its own', async () => {
    const source = "class fit:\n    def __init__(self): print('made'); raise RuntimeError('no GPU')\n    async def __call__(self): pass";
    expect(await callFit({ 'model.py': source })).toEqual({ result: expect.stringContaining('no GPU'), log: 'made\n' });
  });

  test.each([
    [' = None', 1],
    ['', expect.stringContaining("fit(frame) can't be called as fit()")],
  ])('may have annotations that only a type checker imports, with the default "%s"', async (initial, result) => {
    const typed = `import dataclasses, typing
if typing.TYPE_CHECKING: import frames
@dataclasses.dataclass
class fit:
    model: frames.Model | None = None
    def __call__(self, frame: frames.Frame[int]${initial}) -> frames.Frame: return {'n': 1}`;
    const source = `import sys\nexec('from __future__ import annotations\\n' * (sys.version_info < (3, 14)) + ${JSON.stringify(typed)})`;
    expect((await callFit({ 'model.py': source }, { hasOutput: false })).result).toEqual(result);
  });
});
