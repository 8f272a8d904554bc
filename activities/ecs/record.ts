/** Activities that lock a guest (`machine`), and create, change and delete its record (its desired state) in Nuwa. */
import { ignoreCodes } from '../../services/base/errors.ts';
import { Routes } from '../../services/dayu/client.ts';
import { Guests } from '../../services/ecs/client.ts';
import {
  applicationOf,
  directoryOf,
  diskPath,
  EcsError,
  type Guest,
  type GuestRef,
  lockPath,
  SSH_PORT,
} from '../../services/ecs/contract.ts';
import { freeAddress } from '../../services/ecs/core/addresses.ts';
import { hasNameOrGroup, withoutNames } from '../../services/ecs/core/rules.ts';
import { DEFAULT_GROUP } from '../../services/fuxi/groups-contract.ts';
import type { RecordChange } from '../../services/keepers/contract.ts';
import { OWNERS_PATH } from '../../services/zhongkui/owners-contract.ts';
import { assertNoOtherService } from '../keepers/dayu-service.ts';
import { type Holder, releaseRunLock, takeRunLock } from '../run-lock.ts';
import { RouterPorts } from './router-ports.ts';
import type { EcsServices } from './services.ts';

/** A new guest's record, without the fields that are assigned when it is added, such as its address and ports. */
export type Draft = Omit<Guest, 'revision' | 'address' | 'ports' | 'reaches' | 'phase' | 'wanted' | 'snapshots' | 'createdAtMs'>;

export function createRecordActivities(services: EcsServices) {
  const { nuwa, pangu } = services;
  const guests = new Guests(nuwa);
  const withoutNulls = (change: RecordChange<Guest>): Partial<Guest> =>
    Object.fromEntries(Object.entries(change).map(([field, value]) => [field, value ?? undefined]));
  return {
    /** Locks the guests for a workflow. @returns the records of those that exist. Failures: MachineBusy. */
    async lockMachines({ names, holder }: { names: string[]; holder: Holder }): Promise<Guest[]> {
      for (const name of names) {
        const other = await takeRunLock(services, lockPath(name), holder);
        if (other) throw new EcsError('MachineBusy', `the workflow ${other.workflowId} is changing ${name}; wait until it has ended`);
      }
      return (await Promise.all(names.map((name) => guests.find(name)))).filter((each) => each !== undefined);
    },

    async unlockMachines({ names, holder }: { names: string[]; holder: Holder }): Promise<void> {
      await Promise.all(names.map((name) => releaseRunLock(services, lockPath(name), holder)));
    },

    /** Adds all the records atomically (`admit`). `reaches` are a guest's outbound firewall rules. Failures: MachineExists, QuotaExceeded, NoRoom. */
    async addMachines({ drafts }: { drafts: Draft[] }): Promise<Guest[]> {
      const existsError = (why: string): EcsError => new EcsError('MachineExists', `the guest ${why}`);
      await Promise.all(drafts.map(({ name }) => assertNoOtherService(services, applicationOf(name), existsError)));
      await assertQuotaGroup(services, drafts[0]!);
      return await guests.admit(async (all) => {
        const alreadyAdded = all.filter(({ id }) => drafts.some((draft) => draft.id === id));
        if (alreadyAdded.length > 0) return drafts.map(({ id }) => alreadyAdded.find((each) => each.id === id)!);
        const taken = drafts
          .flatMap(({ name, group }) => [name, group ?? name])
          .find((name) => all.some((each) => hasNameOrGroup(each, name)));
        if (taken) throw new EcsError('MachineExists', `there is a guest or a group ${taken} already; choose another name`);
        const [ports, addresses] = [await RouterPorts.read(services, all), new Set(all.map(({ address }) => address))];
        const added: Guest[] = [];
        for (const draft of drafts) {
          const address = freeAddress(addresses);
          addresses.add(address);
          const ssh = { port: SSH_PORT, from: [], routerPort: await ports.allocate(draft) };
          const state = { revision: 0, phase: 'creating', wanted: 'running', createdAtMs: Date.now() } as const;
          added.push({ ...draft, ...state, address, ports: [ssh], reaches: [], snapshots: [] });
        }
        return added;
      });
    },

    changeMachine: ({ machine: guest, change }: { machine: GuestRef; change: RecordChange<Guest> }): Promise<Guest> =>
      guests.update(guest, () => withoutNulls(change)),

    /** Applies a change that counts against the quota. Failures: QuotaExceeded. */
    async enlargeMachine({ machine: guest, change }: { machine: GuestRef; change: Partial<Guest> }): Promise<Guest> {
      return (await guests.admit((all) => [{ ...all.find(({ id }) => id === guest.id)!, ...change }]))[0]!;
    },

    /** Deletes a stopped guest's routes, disks and record. `keepsDisks` trashes the disks instead. @returns their trash path and retention */
    async endMachine({
      machine: guest,
      keepsDisks,
    }: {
      machine: Guest;
      keepsDisks: boolean;
    }): Promise<{ path: string; keptMs: number } | null> {
      await new Routes(nuwa).setPorts(applicationOf(guest.name), {});
      await pangu.rm(directoryOf(guest), { recursive: true, force: true, skipTrash: !keepsDisks });
      const others = (await guests.list()).filter(({ id }) => id !== guest.id);
      const unusedNames = [guest.name, guest.group ?? guest.name].filter((name) => !others.some((each) => hasNameOrGroup(each, name)));
      for (const other of others.filter(({ ports }) => ports.some(({ from }) => from.some((name) => unusedNames.includes(name)))))
        await guests.update(other, ({ ports }) => ({ ports: withoutNames(ports, unusedNames) })).catch(ignoreCodes('UnknownMachine'));
      await guests.remove(guest);
      const [trashed] = keepsDisks ? await pangu.glob(`/.trash/*/*${diskPath(guest)}`) : [];
      return trashed ? { path: `pangu://${pangu.cluster}${trashed.path}`, keptMs: await pangu.trashRetentionMs() } : null;
    },
  };
}

/** Throws if the quota group does not exist, so that a mistyped name does not bypass the quotas. */
async function assertQuotaGroup({ nuwa, fuxiMaster }: EcsServices, { name: guest, quotaGroup: name }: Draft): Promise<void> {
  if (name === DEFAULT_GROUP) return;
  const owner = await nuwa.get(`${OWNERS_PATH}/${applicationOf(guest)}`).catch(ignoreCodes('NoNode'));
  if (owner && Buffer.from(owner.value).toString() === name) return; // a team's group needs no set-up
  const known = [...Object.keys(await new Guests(nuwa).quotas()), ...(await fuxiMaster.groups({})).groups.map((group) => group.name)];
  if (!known.some((group) => name === group || name.startsWith(`${group}/`)))
    throw new EcsError('InvalidMachine', `there is no quota group ${name}; see: feitian ecs quota`);
}
