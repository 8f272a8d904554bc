export { implementCommandAudit } from './commands.ts';
export { openAuditWriter } from './writer.ts';
