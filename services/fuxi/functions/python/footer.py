"""Corrects the footer of a Parquet file that pyarrow has written."""
import json
import os

import pyarrow.parquet as pq

# The logical type TIME with the unit NANOS in Thrift's compact protocol. The second byte is `isAdjustedToUTC`.
UTC_NANOS = bytes.fromhex('7c111c3c00000000')
LOCAL_NANOS = bytes.fromhex('7c121c3c00000000')
TRAILER_BYTES = 8


def mark_times_as_local(path: str) -> None:
    """Older versions mark every time of day as UTC, and have no option for it. DuckDB then can't read one with nanoseconds as TIME_NS."""
    metadata = pq.read_metadata(path)
    times = [json.loads(column.logical_type.to_json()) for column in metadata.schema if column.logical_type.type == 'TIME']
    count = sum(time['isAdjustedToUTC'] and time['timeUnit'] == 'nanoseconds' for time in times)
    with open(path, 'r+b') as file:
        start = file.seek(-TRAILER_BYTES - metadata.serialized_size, os.SEEK_END)
        # The schema precedes the statistics, so the count keeps values from being replaced.
        footer = file.read().replace(UTC_NANOS, LOCAL_NANOS, count)
        file.seek(start)
        file.write(footer)
