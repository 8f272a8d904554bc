import { ignoreCodes } from '../../services/base/errors.ts';
import { changeUpgradeRecord, readMembers } from '../../services/hosts/client.ts';
import { CONTROL_PATH } from '../../services/hosts/contract.ts';
import { planUpgrade, previousRelease, settled } from '../../services/hosts/core/upgrade-plan.ts';
import { type UpgradeDocument, UpgradeError, type UpgradePlan } from '../../services/hosts/upgrade-contract.ts';
import { agentOf, askVersions, type UpgradeServices } from './services.ts';

const REFUSALS_SHOWN = 10;
/** The new program may have to compile itself first. */
const DESCRIBE_MS = 300_000;

const refusal = (...reasons: string[]): UpgradeError =>
  new UpgradeError('UpgradeRefused', [...reasons.slice(0, REFUSALS_SHOWN), 'Nothing was changed'].join('\n'));

/** Keeps hosts from joining and leaving, and plans the upgrade. */
export async function beginUpgrade(
  services: UpgradeServices,
  { run, document }: { run: string; document: UpgradeDocument },
): Promise<UpgradePlan> {
  const { nuwa } = services;
  const control = await nuwa.get(CONTROL_PATH).catch(ignoreCodes('NoNode'));
  if (!control) throw refusal('this workflow upgrades only a cluster that "feitian init" has made');
  await changeUpgradeRecord(nuwa, (record) => ({ ...record, running: run }));
  // A join that has passed its check for upgrades fails at its commit.
  await nuwa.set(CONTROL_PATH, control.value, { version: control.version });

  const members = await readMembers(nuwa);
  const { hosts, silent } = await askVersions(services, members);
  if (silent.length > 0) throw refusal(...silent);
  const leaving = members.find(({ isLeaving }) => isLeaving);
  if (leaving) throw refusal(`${leaving.name} is leaving the cluster. Wait until it has left`);

  const releases = hosts.map(({ release }) => release.id);
  const isInTrial = hosts.some(({ trial }) => trial?.state === 'open');
  const record = await changeUpgradeRecord(nuwa, (found) => (isInTrial ? found : settled(found, releases)));
  const release = document.to === 'previous' ? previousRelease(record, releases) : document.to;
  if (!release) throw refusal('the cluster has run no other version');
  const source = hosts.find(({ copies }) => copies.includes(release));
  if (!source) throw refusal(`no host has a copy of ${release}. Install that version on a control host, and run its "feitian upgrade"`);
  const agent = agentOf(services, members.find(({ name }) => name === source.name)!);
  const target = await agent.describe({ release }, { timeoutMs: DESCRIBE_MS });
  const plan = planUpgrade({ hosts, target, written: record.written }, document);
  if ('refusals' in plan) throw refusal(...plan.refusals);
  return plan;
}
