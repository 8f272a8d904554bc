"""Makes the network of an app the same on all nodes. Python loads this module before the app.

Services of the cluster have names such as shop.localhost. RFC 6761 wants every name below `localhost` to resolve to loopback, but the resolvers of
many systems don't know these names.

Many servers listen on localhost only, where a router on another host can't reach them. On the app's assigned port, they are made to listen on
all addresses."""

import os
import socket

_getaddrinfo = socket.getaddrinfo
_bind = socket.socket.bind


def _with_local_names(host, *args, **kwargs):
    name = host.decode('ascii', 'replace') if isinstance(host, (bytes, bytearray)) else host
    is_local = isinstance(name, str) and name.rstrip('.').lower().endswith('.localhost')
    return _getaddrinfo('localhost' if is_local else host, *args, **kwargs)


def _reachable(self, address):
    all_addresses = {'localhost': '0.0.0.0', '127.0.0.1': '0.0.0.0', '::1': '::'}
    if isinstance(address, tuple) and str(address[1]) == os.environ.get('PORT'):
        address = (all_addresses.get(address[0], address[0]), *address[1:])
    return _bind(self, address)


socket.getaddrinfo = _with_local_names
socket.socket.bind = _reachable
