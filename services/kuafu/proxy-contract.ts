import { z } from 'zod';
import { defineService, KuafuError, streamMethod } from './contract.ts';
import { rootResourceOf } from './resource-contract.ts';

/**
 * The protocol between the RPC proxies of two hosts: one stream for each channel (a connection between a local and a remote process). Messages have
 * no bodies; their attachments are the channel's raw bytes. The remote side's first message is empty and confirms that the target was reached.
 *
 * Errors: `PermissionDenied`: the remote proxy does not open this address; `Unavailable` with `details.target`: nothing listens at the address. Any
 * other error means that the remote proxy cannot help, and the local one connects directly.
 */
export const PROXY_SERVICE = 'kuafu-proxy';

export const kuafuProxyService = defineService(PROXY_SERVICE, {
  errors: KuafuError,
  methods: {
    open: streamMethod({
      /** `tcp://host:port` or `tls://host:port` of a process on the remote proxy's host. */
      request: z.object({ address: z.string().max(300) }),
      response: z.void(),
      up: z.void(),
      down: z.void(),
      access: { operation: 'peer', on: rootResourceOf('kuafu') },
    }),
  },
});

/** Registration attribute that lists the names and IP addresses of a proxy's host, separated by commas. */
export const HOSTS_ATTRIBUTE = 'hosts';
