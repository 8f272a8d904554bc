import type { Command } from 'commander';
import { expect, test } from 'vitest';
import { COMMANDS } from '../../../infra/cli/groups.ts';
import { createProgram } from '../../../infra/cli/program.ts';
import { ROWS, WITHOUT_ROW } from '../../helpers/verb-table.ts';

/** A group such as `audit` can be a verb too. Subcommands come first, so that the first match is the longest. */
const verbsBelow = ({ commands }: Command): string[] =>
  commands.flatMap((each) => [
    ...verbsBelow(each).map((verb) => `${each.name()} ${verb}`),
    ...(Reflect.get(each, '_actionHandler') ? [each.name()] : []),
  ]);

test('the table of who may use which verb has every verb of feitian', async () => {
  const modules = await Promise.all([...COMMANDS.values()].map(({ load }) => load()));
  const verbs = verbsBelow(createProgram(modules.map(({ register }) => register)));
  const tested = Object.values(ROWS).flatMap((rows) =>
    rows.map(({ line }) => verbs.find((verb) => `${line} `.startsWith(`${verb} `)) ?? line),
  );
  expect([...new Set(tested), ...Object.values(WITHOUT_ROW).flat()].sort()).toEqual(verbs.toSorted());
});
