export { mayWriteFormat, recordFormat } from './optional-formats.ts';
export {
  agentAddress,
  decode,
  encode,
  nuwaAddress,
  readAlive,
  readControlHosts,
  readMember,
  readMembers,
  readRemoved,
} from './read-members.ts';
export { changeUpgradeRecord, readUpgradeRecord } from './upgrade-record.ts';
