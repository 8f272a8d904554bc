/** The configuration of Postgres and Patroni, as far as it differs from that of RDS. */
import { totalmem } from 'node:os';
import { PORTS } from '../../services/hosts/contract.ts';
import { GUESTS_PATH } from '../../services/nuwa/contract.ts';
import { type Replication, replicationFor } from '../../services/postgres/core/replication.ts';
import { ADMIN } from '../../services/rds/contract.ts';
import { patroniFileFor, sharedSettingsFor } from '../../services/rds/core/patroni-settings.ts';
import {
  CA_FILE,
  CERTIFICATE_FILE,
  REPLICATED_SETTINGS,
  REPLICATOR,
  type Settings,
  settingsOf,
} from '../../services/rds/core/postgres-settings.ts';
import { SETTINGS_FILE } from '../../services/rds/keeper/engine.ts';
import type { Home } from '../../services/rds/keeper/home.ts';
import { PATRONI_USER } from '../../services/rds/keeper/patroni-process.ts';
import { HBA_FILE } from '../../services/rds/keeper/private-postgres.ts';
import type { Host } from '../directory/host-file.ts';
import { SCOPE } from './group.ts';
import { POSTGRES_VERSION, postgresPassword } from './on-host.ts';

export const SETTINGS: Settings = {
  // The host's other roles need memory too. The disk size is no limit: it gives 1 GiB of WAL between checkpoints, and 2 GiB for an absent standby.
  ...settingsOf({ memoryMiB: Math.min(totalmem() / 2 ** 20 / 8, 32_768), diskBytes: 8 * 2 ** 30, parameters: {} }),
  // Each of five control hosts has about ten pools of 16, and those of Temporal.
  max_connections: '1500',
  // A clone takes two.
  max_wal_senders: '16',
  // The slots of removed hosts stay for half an hour.
  max_replication_slots: '32',
  wal_level: 'replica',
  // pg_rewind reads the WAL back to the last common checkpoint.
  wal_keep_size: '256MB',
  archive_mode: 'off',
  archive_timeout: '0',
  temp_file_limit: '-1',
  max_logical_replication_workers: '0',
  // Nothing reads from standbys, and the slot of a dead one would hold up vacuum.
  hot_standby_feedback: 'off',
  // Logins to a restarted primary wait until a standby has reconnected.
  wal_retrieve_retry_interval: '2s',
  jit: 'off',
  io_method: 'sync',
  ...REPLICATED_SETTINGS,
  // The sessions of a dead host end after 15 s instead of two hours.
  tcp_keepalives_idle: '6',
  tcp_keepalives_interval: '3',
  tcp_keepalives_count: '3',
  client_connection_check_interval: '5s',
};

export const sharedSettings = ({ count, isStrict }: Replication): object => ({
  ...sharedSettingsFor(SETTINGS, isStrict),
  // The longest that the leader lock allows. A lost host can take Nuwa's leader with it, and the primary should outlast that election.
  retry_timeout: 9,
  synchronous_mode: 'quorum',
  synchronous_node_count: count,
  // A former primary that was not rewound yet can have the longest WAL, but lacks the commits of its successor.
  check_timeline: true,
});

export const zookeeperLogin = ({ layout }: Host): string => `${SCOPE}:${postgresPassword(layout, PATRONI_USER)}`;

export function patroniFile(host: Host, home: Home, bin: string): string {
  const { member, control, layout } = host;
  const at = (port: number) => ({ listen: `${member.address}:${port}`, connect_address: `${member.address}:${port}` });
  const password = (user: string): string => postgresPassword(layout, user);
  // This host's own server comes first, because the loss of another host does not affect it.
  const hosts = [...new Set([member, ...control].map(({ address }) => `${address}:${PORTS.zookeeper}`))];
  const file = patroniFileFor(SCOPE, sharedSettings(replicationFor(1, 0, false)), {
    node: member.name,
    postgres: at(PORTS.postgres),
    api: at(PORTS.patroni),
    zookeeper: { hosts, path: GUESTS_PATH, login: zookeeperLogin(host), isOrdered: true },
    bin,
    dataDir: home.at(POSTGRES_VERSION),
    files: { settings: `../${SETTINGS_FILE}`, rules: home.at(HBA_FILE), sockets: home.sockets, passwords: home.at('pgpass') },
    passwords: { admin: password(ADMIN), replicator: password(REPLICATOR), patroni: password(PATRONI_USER) },
    // Only the founder writes the first shared settings.
    hasData: host.isFounding === true,
    tls: { certificateFile: home.at(CERTIFICATE_FILE), caFile: home.at(CA_FILE) },
  });
  return JSON.stringify(file);
}
