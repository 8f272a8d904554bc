/** Changes to Patroni, whose version is pinned, that its configuration does not offer. test/cluster/host-faults/postgres.test.ts must pass before that version changes. */

/** Patroni tries the ZooKeeper addresses in the given order, and verifies the certificates of other members, to which it sends its password. */
const CONNECTIONS = `
from functools import partialmethod
from patroni.request import PatroniRequest

def init_request(self, config, insecure=None, original=PatroniRequest.__init__):
    original(self, config, False)

PatroniRequest.__init__ = init_request
zookeeper.PatroniKazooClient.__init__ = partialmethod(zookeeper.PatroniKazooClient.__init__, randomize_hosts=False)
`;

/** A primary that is cut off stops at once. A clean shutdown ends the sessions one by one, and shows the unreplicated commits of the first to the last. */
const IMMEDIATE_DEMOTION = `
from patroni.ha import Ha

def demote(self, mode, original=Ha.demote):
    if mode == 'offline':
        self.state_handler.stop('immediate', checkpoint=False)
    return original(self, mode)

Ha.demote = demote
`;

/**
 * A standby takes part in an election only when its WAL position is final: it has replayed all that is on its disk, and follows no primary. Patroni
 * detaches each standby that loses a round. Without this, two standbys could vote for a successor that lacks acknowledged commits: one that has just
 * started and reports too low a position, and one that goes on to confirm the commits of a frozen primary that wakes up. The last primary needs no votes.
 */
const FINAL_POSITIONS = `
from patroni.api import RestApiHandler
from patroni.ha import Ha

IS_FINAL = """select current_setting('primary_conninfo') = '' and not exists (select from pg_stat_wal_receiver)
    and exists (select from pg_stat_activity where backend_type = 'startup' and wait_event = 'RecoveryRetrieveRetryInterval')"""

def get_postgresql_status(self, retry=False, original=RestApiHandler.get_postgresql_status):
    status = original(self, retry)
    if self.path == '/patroni' and 'xlog' in status:
        status['is_final'] = self.query(IS_FINAL)[0][0]
    return status

def is_healthiest_node(self, members, check_replication_lag=True, leader=None, original=Ha._is_healthiest_node):
    name = self.state_handler.name
    if self.quorum_commit_mode_is_active() and not self.cluster.sync.leader_matches(name):
        if not self.state_handler.query(IS_FINAL)[0][0]:
            return False
        statuses = self.fetch_nodes_statuses([each for each in members if each.name != name and each.api_url])
        members = [each.member for each in statuses if each.in_recovery is False or each.data.get('is_final')]
    return original(self, members, check_replication_lag, leader)

RestApiHandler.get_postgresql_status = get_postgresql_status
Ha._is_healthiest_node = is_healthiest_node
`;

export const PATRONI_PATCHES = CONNECTIONS + IMMEDIATE_DEMOTION + FINAL_POSITIONS;
