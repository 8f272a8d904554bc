import { hasCode, messageOf } from '../../services/base/errors.ts';
import { agentAddress, readAlive, readControlHosts, readMember } from '../../services/hosts/client.ts';
import { hostStatusService } from '../../services/hosts/status-contract.ts';
import {
  type StepId,
  type StepOutcome,
  type SwitchStep,
  type TaskStep,
  UPGRADE_ID,
  type UpgradeStep,
} from '../../services/hosts/upgrade-contract.ts';
import { healthyInstances, serviceProblem } from './service-health.ts';
import { agentOf, type UpgradeServices } from './services.ts';

export interface StepRequest<Step = UpgradeStep> {
  id: StepId;
  step: Step;
  force: boolean;
  timeoutMs: number;
}

const CALL = { timeoutMs: 20_000 };
const RESTARTING: StepOutcome = { state: 'switching', reason: 'the agent is restarting' };
const DONE: StepOutcome = { state: 'done' };

/** Begins a step if it is due, and tells how it stands. It can be repeated at any time. */
export function advanceUpgrade(services: UpgradeServices, request: StepRequest): Promise<StepOutcome> {
  const { id, step } = request;
  return step.kind === 'task' ? advanceTask(services, id, step) : advanceSwitch(services, { ...request, step });
}

async function advanceTask(services: UpgradeServices, step: StepId, { release, task, hosts }: TaskStep): Promise<StepOutcome> {
  const runOn = async (name: string): Promise<StepOutcome> => {
    const member = await readMember(services.nuwa, name);
    if (!member) return DONE;
    try {
      const { isDone } = await agentOf(services, member).runTask({ step, release, task }, CALL);
      return isDone ? DONE : { state: 'waiting', reason: '' };
    } catch (error) {
      return outcomeOf(error, name, 'waiting');
    }
  };
  const outcomes = await Promise.all((hosts ?? [(await anyControlHost(services)).name]).map(runOn));
  return outcomes.find(({ state }) => state === 'failed') ?? outcomes.find(({ state }) => state !== 'done') ?? DONE;
}

async function advanceSwitch(
  services: UpgradeServices,
  { id, step: { host, to }, force, timeoutMs }: StepRequest<SwitchStep>,
): Promise<StepOutcome> {
  const member = await readMember(services.nuwa, host);
  if (!member) return DONE;
  const agent = agentOf(services, member);
  try {
    const { trial, release, temporal, problems, isRestarting } = await agent.version({});
    if (isRestarting) return RESTARTING;
    if (trial?.step.run === id.run && trial.step.number === id.number) {
      if (trial.state === 'failed') return { state: 'failed', reason: trial.failure! };
      if (trial.state === 'confirmed') return DONE;
      const problem =
        problems[0] ?? (await serviceProblem(services, host, trial.instances)) ?? (await agent.confirm({ step: id }, CALL)).problems[0];
      return problem ? { state: 'switching', reason: problem } : DONE;
    }
    // The host has gone back by itself.
    if (release.id === to.release && temporal === to.temporal)
      return problems[0] && !force ? { state: 'waiting', reason: problems[0] } : DONE;
    const [risk] = force ? [] : await stopRisks(services, host, problems.length > 0).catch((error) => [messageOf(error)]);
    if (risk) return { state: 'waiting', reason: `waiting until the cluster can spare it: ${risk}` };
    const instances = force ? [] : await healthyInstances(services, host);
    await agent.switchTo({ ...to, step: id, timeoutMs, instances }, CALL);
    return RESTARTING;
  } catch (error) {
    return outcomeOf(error, host, 'silent');
  }
}

async function stopRisks(services: UpgradeServices, name: string, isBroken: boolean): Promise<string[]> {
  const { hosts } = await services.kuafu.service(hostStatusService, agentAddress(await anyControlHost(services))).report({}, CALL);
  if (hosts.length >= 3) return hosts.find((host) => host.name === name)?.stopRisks ?? [`${name} is not a known host`];
  // Such a cluster can never spare a host.
  return isBroken ? [] : hosts.filter((host) => host.name !== name && host.state !== 'up').map((host) => `${host.name} is ${host.state}`);
}

async function anyControlHost({ nuwa }: UpgradeServices): Promise<{ name: string; address: string }> {
  const [control, alive] = await Promise.all([readControlHosts(nuwa), readAlive(nuwa)]);
  return control.find(({ name }) => alive.has(name)) ?? control[0]!;
}

function outcomeOf(error: unknown, host: string, state: 'waiting' | 'silent'): StepOutcome {
  if (hasCode(error, 'UpgradeRefused')) return { state: 'failed', reason: `on ${host}: ${error.reason}` };
  if (!hasCode(error, 'Unavailable', 'DeadlineExceeded')) return { state, reason: `on ${host}: ${messageOf(error)}` };
  return {
    state,
    reason: `waiting for ${host} to answer${state === 'silent' ? ', which is usual while its agent restarts' : ''}. Only if it is lost for good, run "feitian work cancel ${UPGRADE_ID}" and replace it`,
  };
}
