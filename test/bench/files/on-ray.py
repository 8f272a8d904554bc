"""on-ray.py THREADS SCRATCH: makes thumbnails with Ray Data for each request on standard input (see python-peers.ts)."""
import importlib
import io
import json
import os
import sys
from pathlib import Path
from typing import Any

from thumbnails import save_thumbnail

threads, scratch = sys.argv[1:3]
# Ray listens only on loopback and reports no usage. Without a cluster configuration in HOME, it would query the metadata servers of clouds.
os.environ.update(HOME=scratch, RAY_USAGE_STATS_ENABLED='0', RAY_ENABLE_WINDOWS_OR_OSX_CLUSTER='0')
Path(scratch, 'ray_bootstrap_config.yaml').write_text('{}')
ray = importlib.import_module('ray')


def shrink(batch: dict[str, Any], source: str, target: str) -> dict[str, Any]:
    for content, path in zip(batch['bytes'], batch['path'], strict=True):
        save_thumbnail(io.BytesIO(content), Path(target, os.path.relpath(path, source)))
    return {'path': batch['path']}


ray.init(address='local', num_cpus=int(threads), include_dashboard=False, log_to_driver=False, _temp_dir=scratch)
ray.data.DataContext.get_current().enable_progress_bars = False
print('ready', flush=True)
for line in sys.stdin:
    request = json.loads(line)
    ray.data.read_binary_files(request['source'], include_paths=True).map_batches(shrink, batch_size=64, fn_kwargs=request).materialize()
    print('ready', flush=True)
ray.shutdown()
