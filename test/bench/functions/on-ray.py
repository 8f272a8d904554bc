# on_ray.py THREADS SCRATCH: runs `enrich` with Ray Data for each request on standard input (see peers.ts).
import json
import os
import sys

threads, scratch = sys.argv[1:3]
# Ray listens only on loopback and reports no usage. Without a cluster configuration in HOME, it would still query the metadata servers of clouds.
os.environ.update(HOME=scratch, RAY_USAGE_STATS_ENABLED="0", RAY_ENABLE_WINDOWS_OR_OSX_CLUSTER="0")
with open(f"{scratch}/ray_bootstrap_config.yaml", "w") as file:
    file.write("{}")
# By default, each run would start eight processes only to read footers.
os.environ["RAY_DATA_PARQUET_FOOTER_NUM_ACTORS"] = "1"

import ray
from orders import enrich

ray.init(address="local", num_cpus=int(threads), include_dashboard=False, log_to_driver=False, _temp_dir=scratch)
ray.data.DataContext.get_current().enable_progress_bars = False
print("ready", flush=True)
for line in sys.stdin:
    request = json.loads(line)
    orders = ray.data.read_parquet(request["input"])
    orders.map_batches(enrich, batch_format="pandas", batch_size=request["batchRows"]).write_parquet(request["output"])
    print("ready", flush=True)
ray.shutdown()
