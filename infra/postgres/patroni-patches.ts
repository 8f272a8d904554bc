/** Changes to Patroni, whose version is pinned, that its configuration does not offer. The soak `postgres` must pass before that version changes. */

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

export const PATRONI_PATCHES = CONNECTIONS + IMMEDIATE_DEMOTION;
