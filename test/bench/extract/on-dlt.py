"""on-dlt.py THREADS SCRATCH: copies tables to local Parquet files with dlt for each request on standard input (see python-peers.ts)."""
import importlib
import json
import os
import shutil
import sys

threads, scratch = sys.argv[1:3]
os.environ.update(HOME=scratch, DLT_DATA_DIR=scratch, RUNTIME__DLTHUB_TELEMETRY='false', RUNTIME__LOG_LEVEL='ERROR')
dlt = importlib.import_module('dlt')
sql_database = importlib.import_module('dlt.sources.sql_database').sql_database

print('ready', flush=True)
for line in sys.stdin:
    request = json.loads(line)
    partitions = {'partition_on': 'id', 'partition_num': int(threads)} if request['isParallel'] else {}
    source = sql_database(request['url'], table_names=list(request['rows']), backend=request['backend'], backend_kwargs=partitions)
    pipeline = dlt.pipeline('extract', destination=dlt.destinations.filesystem(f'{scratch}/out'), dev_mode=True)
    pipeline.run(source.parallelize() if request.get('tablesAtOnce') else source, loader_file_format='parquet', write_disposition='replace')
    counts = pipeline.last_trace.last_normalize_info.row_counts
    assert {table: counts[table] for table in request['rows']} == request['rows']
    shutil.rmtree(f'{scratch}/out')
    print('ready', flush=True)
