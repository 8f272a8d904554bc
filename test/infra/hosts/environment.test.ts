import { expect, test } from 'vitest';
import { assignVariables, hostVariablesIn, unitVariablesIn } from '../../../infra/hosts/environment.ts';
import { hostUnit } from '../../../infra/systemd/units.ts';

test("a host keeps the documented variables, and nothing else of the operator's shell", () => {
  const kept = { POSTGRES_BIN_PATH: '/opt/pg', HTTPS_PROXY: 'http://p', AWS_REGION: '', npm_config_registry: 'http://r', NETRC: '/n' };
  const others = { PATH: '/bin', SSH_AUTH_SOCK: '/s', FEITIAN_JOIN_TOKEN: 'secret', TEMPORAL_ADDRESS: 'a:1', MY_AWS_KEY: 'k' };
  expect(hostVariablesIn({ ...kept, ...others })).toEqual(kept);
});

test('an empty variable of the host removes that of the unit', () => {
  expect(assignVariables({ https_proxy: 'http://old', LANG: 'C', AWS_REGION: 'a' }, { https_proxy: '', AWS_REGION: 'b' })).toEqual({
    LANG: 'C',
    AWS_REGION: 'b',
  });
});

test('a variable with a line break reaches the roles, but not the unit, which would reject it by name', () => {
  const variables = hostVariablesIn({ npm_config_ca: 'BEGIN\nEND', AWS_REGION: 'a' });
  const unitWith = (settings: Record<string, string>) =>
    hostUnit('/srv/feitian', { feitian: ['feitian'], user: 'root', workingDirectory: '/', directories: [], settings });
  expect(() => unitWith(variables)).toThrow('"npm_config_ca" has a line break');
  expect(unitWith(unitVariablesIn(variables)).files[1]!.text).toBe('npm_config_ca=""\nAWS_REGION="a"\n');
  expect(assignVariables({}, variables).npm_config_ca).toBe('BEGIN\nEND');
});
