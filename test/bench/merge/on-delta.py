"""Merges a Parquet file into a Delta table, or creates that. The time leaves out the start of Python."""
import json
import os
import sys
import time

import pyarrow.dataset
from deltalake import DeltaTable, write_deltalake

table, path = sys.argv[1:]
rows = pyarrow.dataset.dataset(path).scanner()
started = time.perf_counter()
if os.path.exists(table):
    merge = DeltaTable(table).merge(rows.to_table(), 't.id = s.id', source_alias='s', target_alias='t')
    merge.when_matched_update_all().when_not_matched_insert_all().execute()
else:
    write_deltalake(table, rows.to_reader())
print(json.dumps({'seconds': time.perf_counter() - started}))
