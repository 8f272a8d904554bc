export {
  agentAddress,
  computeHostPath,
  decode,
  encode,
  nuwaAddress,
  readAlive,
  readComputeHost,
  readComputeHosts,
  readControlHosts,
  readMember,
  readMembers,
  readRemoved,
} from './read-members.ts';
export { changeUpgradeRecord, readUpgradeRecord } from './upgrade-record.ts';
