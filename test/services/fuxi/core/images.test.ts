import { expect, test } from 'vitest';
import { parseJob } from '../../../../services/fuxi/core/document/document.ts';
import { fileAccessesOf } from '../../../../services/fuxi/core/document/submission.ts';
import { parseChallenge } from '../../../../services/fuxi/core/images/challenge.ts';
import { parseReference } from '../../../../services/fuxi/core/images/reference.ts';

const DIGEST = `sha256:${'a'.repeat(64)}`;
const HUB = 'registry-1.docker.io';

test.each([
  ['python:3.12-slim', HUB, 'library/python', '3.12-slim'],
  ['docker.io/python:3', HUB, 'library/python', '3'],
  ['index.docker.io/nvidia/cuda:12.4.1-base', HUB, 'nvidia/cuda', '12.4.1-base'],
  [`a/b__c--d@${DIGEST}`, HUB, 'a/b__c--d', DIGEST],
  [`registry.test:5000/a/b/c:V1@${DIGEST}`, 'registry.test:5000', 'a/b/c', DIGEST],
  ['localhost/a:1', 'localhost', 'a', '1'],
  ['[::1]:5000/a:1', '[::1]:5000', 'a', '1'],
])('%s is the name of an image', (text, host, repository, version) => {
  expect(parseReference(text)).toEqual({ host, repository, version });
});

test.each(['python', 'a.tar', './a:1', '/a:1', 'a/../b:1', 'pangu://local/a:1', 'host:5000/a', 'Python:3', 'a@sha256:12', 'u:p@host/a:1'])(
  '%s is not',
  (text) => expect(parseReference(text)).toBeUndefined(),
);

test.each([
  [
    'Bearer scope="repository:a:pull,push",realm="https://a.test/t?b=c",service="s"',
    { scheme: 'bearer', realm: 'https://a.test/t?b=c', service: 's' },
  ],
  ['Basic realm="x", bearer Realm=https://a.test/t', { scheme: 'bearer', realm: 'https://a.test/t' }],
  ['BASIC realm="no \\"Bearer realm=x"', { scheme: 'basic' }],
  ['Negotiate', undefined],
])('the challenge %s', (header, challenge) => expect(parseChallenge(header)).toEqual(challenge));

const [COMMAND, TAR] = [{ command: ['true'] }, 'pangu://local/a.tar'];

test.each([
  [{ run: COMMAND, image: TAR }, { reads: 1 }],
  [{ run: COMMAND, image: 'localhost/a:1' }, { reads: 0 }],
  [
    { run: COMMAND, image: TAR, requirements: ['b'] },
    { reads: 1, requirements: ['b'] },
  ],
  [
    { run: { python: 'a.py#a' }, image: TAR },
    { reads: 1, requirements: ['a'] },
  ],
])('the rights and libraries of %j', (task, expected) => {
  const parsed = parseJob({ name: 'a', requirements: ['a'], tasks: { task } });
  if (!parsed.ok) throw new Error(JSON.stringify(parsed.problems));
  const { libraries } = parsed.job.tasks.task!;
  const found = { reads: fileAccessesOf(parsed.job).length, requirements: libraries?.requirements };
  expect(found).toEqual(expected);
});

test.each([
  { image: TAR, imageLogin: 'LOGIN' },
  { image: 'localhost/a:1', imageLogin: 'app:shop:KEY' },
])('%j is refused', (fields) => {
  expect(parseJob({ name: 'a', tasks: { a: { run: COMMAND, ...fields } } })).toMatchObject({ problems: [{ path: 'tasks.a.imageLogin' }] });
});
