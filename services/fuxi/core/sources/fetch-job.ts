import { PACK_SOURCE_COMMAND, type Program } from '../../contract.ts';
import {
  ARCHIVE_INPUT,
  FETCH_MINUTES_MAX,
  GIT_NODE_LABEL,
  LOGIN_VARIABLE,
  type PackRequest,
  REQUEST_VARIABLE,
} from '../../source-contract.ts';

export const packsSource = (program: Program): boolean => program.kind === 'command' && program.command[0] === PACK_SOURCE_COMMAND;

/** The document of the job that fetches and packs a source. @param output a directory in Pangu */
export function fetchJob(request: PackRequest, user: string | undefined, output: string): object {
  const { login, archive, labels } = request.source;
  const fetch = {
    run: { command: [PACK_SOURCE_COMMAND] },
    env: { [REQUEST_VARIABLE]: JSON.stringify(request) },
    ...(login !== undefined && { secrets: { [LOGIN_VARIABLE]: login } }),
    ...(archive !== undefined && { inputs: { [ARCHIVE_INPUT]: { files: archive } } }),
    output: { files: output },
    labels: { ...labels, ...(archive === undefined && GIT_NODE_LABEL) },
    resources: { cpu: 0.5, memoryMiB: 512 },
    cache: false,
    backup: { enabled: false },
  };
  return {
    name: 'source.fetch',
    user,
    quotaGroup: request.quotaGroup,
    timeout: `${FETCH_MINUTES_MAX}m`,
    keepReplaced: '0s',
    tasks: { fetch },
  };
}
