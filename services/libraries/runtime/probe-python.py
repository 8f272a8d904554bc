"""Prints the Platform (see platform.ts) of this interpreter as JSON."""

import glob
import json
import os
import platform
import site
import sys
import sysconfig

libc = ''.join(platform.libc_ver()) or platform.mac_ver()[0].split('.')[0]
own = [site.getusersitepackages()] * bool(site.ENABLE_USER_SITE) + site.getsitepackages()
is_free_threaded = bool(sysconfig.get_config_var('Py_GIL_DISABLED'))
library = ('pypy' if sys.implementation.name == 'pypy' else 'python') + '%d.%d' % sys.version_info[:2] + 't' * is_free_threaded
print(json.dumps({
    'name': ' '.join([sysconfig.get_config_var('SOABI') or sys.implementation.cache_tag, sys.platform, platform.machine(), libc]),
    'executable': os.path.realpath(getattr(sys, '_base_executable', sys.executable)),
    'release': '%d.%d.%d' % sys.version_info[:3],
    'implementation': sys.implementation.name,
    'isFreeThreaded': is_free_threaded,
    'prefix': sys.prefix,
    'arrowPackages': [os.path.basename(path) for each in own for name in ('numpy', 'pyarrow') for path in glob.glob(f'{each}/{name}-*')],
    'sites': {'own': own, 'relative': 'lib/%s/site-packages' % library},
}))
