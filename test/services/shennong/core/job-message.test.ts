import { expect, test } from 'vitest';
import { groupsAbove, redactedTarget, slackText } from '../../../../services/shennong/core/job-message.ts';

test("a program's output can't mention people in Slack, or leave its code block", () => {
  expect(slackText({ subject: 'failed', text: '``` <!channel> & more' })).toBe("failed\n```''' &lt;!channel&gt; &amp; more```");
});

test('the secret part of an address is not shown', () => {
  expect(['slack:https://hooks.example.org/T0/key', 'https://ann:word@example.org?key=1'].map(redactedTarget)).toEqual([
    'slack:https://hooks.example.org/…',
    'https://example.org/…',
  ]);
});

test('the nearest group is told', () => {
  expect(groupsAbove('research/search')).toEqual(['research/search', 'research', 'default']);
});
