"""Starts Patroni with the changes that its configuration does not offer, for users' databases and for the cluster's own.

They rely on Patroni's internals, so its version is pinned. The suites `host-faults` and `database-faults` must pass before that version changes.
"""

from __future__ import annotations

from collections.abc import Callable, Collection
from functools import partialmethod
from typing import Any

from kazoo.security import make_acl
from patroni.__main__ import main
from patroni.api import RestApiHandler
from patroni.dcs import Leader, Member, zookeeper
from patroni.ha import Ha
from patroni.postgresql.config import ConfigHandler
from patroni.postgresql.misc import PostgresqlState
from patroni.request import PatroniRequest
from urllib3.util import ssl_

Method = Callable[..., Any]
Config = dict[str, Any]

# A standby's WAL position is final when it has replayed all that is on its disk, and follows no primary.
IS_FINAL = """select current_setting('primary_conninfo') = '' and not exists (select from pg_stat_wal_receiver)
    and exists (select from pg_stat_activity where backend_type = 'startup' and wait_event = 'RecoveryRetrieveRetryInterval')"""


def wraps_method(owner: type, name: str) -> Callable[[Method], None]:
    """Replaces a method by the decorated function, which gets the original after `self`."""
    original = getattr(owner, name)
    return lambda wrapper: setattr(owner, name, partialmethod(wrapper, original))


# Patroni sets ACLs only for certificates. Anyone who could write its ZooKeeper nodes could run commands as Postgres's user.
zookeeper.make_acl = lambda scheme, credential, **rights: make_acl("auth", "", **rights)
# From Python 3.13 on, urllib3 would refuse certificates that libpq and Node accept.
ssl_.VERIFY_X509_STRICT = 0


@wraps_method(zookeeper.ZooKeeper, "__init__")
def init_zookeeper(self: zookeeper.ZooKeeper, original: Method, config: Config, mpp: object) -> None:
    """Passes the setting `randomize_hosts` on to Kazoo."""
    client = zookeeper.PatroniKazooClient
    client.__init__ = partialmethod(client.__init__, randomize_hosts=config.get("randomize_hosts", True))
    original(self, config, mpp)


@wraps_method(zookeeper.ZooKeeper, "reload_config")
def reload_zookeeper(self: zookeeper.ZooKeeper, original: Method, config: Config) -> None:
    """A reload takes new addresses."""
    self._client.set_hosts(config["zookeeper"]["hosts"])
    original(self, config)


@wraps_method(PatroniRequest, "__init__")
def init_request(self: PatroniRequest, original: Method, config: Config, insecure: bool | None = None) -> None:
    """Verifies the certificates of other members, because Patroni sends them its password."""
    original(self, config, False)


@wraps_method(Ha, "demote")
def demote(self: Ha, original: Method, mode: str) -> object:
    """A primary that is cut off stops at once.

    A clean shutdown ends the sessions one by one, and shows the unreplicated commits of the first to the last. A retry that finds its row there
    writes nothing, so it is acknowledged without a standby.
    """
    if mode == "offline":
        self.state_handler.stop("immediate", checkpoint=False)
    return original(self, mode)


@wraps_method(Ha, "recover")
def recover(self: Ha, original: Method) -> object:
    """A primary that has crashed starts read-only and is promoted again, as one that was stopped is.

    Recovery shows commits that no standby has. The promotion takes away the standby's right to take over, until it has them. In quorum mode it does
    not, so the cluster's own database has a login barrier instead.
    """
    if self.state_handler.state == PostgresqlState.CRASHED and not self.is_quorum_commit_mode():
        self.state_handler.set_state(PostgresqlState.STOPPED)
    return original(self)


@wraps_method(ConfigHandler, "_read_recovery_params")
def read_recovery_params(self: ConfigHandler, original: Method) -> object:
    """Reads in each cycle which primary a standby follows.

    Patroni would keep the answer until a file changes. Just after a reload, Postgres can still give the old one. A standby that was detached for an
    election would then never follow its former primary again.
    """
    self._postmaster_ctime = None
    return original(self)


@wraps_method(RestApiHandler, "get_postgresql_status")
def get_postgresql_status(self: RestApiHandler, original: Method, retry: bool = False) -> Config:
    status: Config = original(self, retry)
    if self.path == "/patroni" and "xlog" in status:
        status["is_final"] = self.query(IS_FINAL)[0][0]
    return status


@wraps_method(Ha, "_is_healthiest_node")
def is_healthiest_node(
    self: Ha, original: Method, members: Collection[Member], check_replication_lag: bool = True, leader: Leader | None = None
) -> object:
    """In quorum mode, a standby takes part in an election only when its WAL position is final. Patroni detaches each standby that loses a round.

    Otherwise two standbys could vote for a successor that lacks acknowledged commits: one that has just started and reports too low a position,
    and one that goes on to confirm the commits of a frozen primary that wakes up. The last primary needs no votes. Users' databases compare no
    positions: one named standby confirms all commits, and only that one can take over.
    """
    name = self.state_handler.name
    if self.quorum_commit_mode_is_active() and not self.cluster.sync.leader_matches(name):
        if not self.state_handler.query(IS_FINAL)[0][0]:
            return False
        statuses = self.fetch_nodes_statuses([each for each in members if each.name != name and each.api_url])
        members = [each.member for each in statuses if each.in_recovery is False or each.data.get("is_final")]
    return original(self, members, check_replication_lag, leader)


if __name__ == "__main__":
    main()
