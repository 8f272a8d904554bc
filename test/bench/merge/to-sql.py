"""Writes a data frame with pandas's defaults to each of two servers in turns, and prints the median seconds by driver."""
import json
import statistics
import sys
import time

import numpy as np
import pandas as pd
import sqlalchemy

ROWS, ROUNDS = 2000, 5
random = np.random.default_rng(1)
frame = pd.DataFrame({
    'id': np.arange(ROWS) * 50,
    'city': random.choice(['Ulm', "L'Aquila", 'Zürich', None], ROWS),
    'amount': np.where(random.random(ROWS) < 0.1, np.nan, random.normal(0, 100, ROWS)),
    'paid': random.random(ROWS) < 0.5,
    'at': pd.date_range('2026-01-01', periods=ROWS, freq='1001ms'),
})


def seconds_of(engine, table):
    started = time.perf_counter()
    frame.to_sql(table, engine, index=False)
    seconds = time.perf_counter() - started
    pd.testing.assert_frame_equal(pd.read_sql_query(f'select * from {table} order by id', engine), frame, check_dtype=False, check_exact=True)
    return seconds


found = {}
for driver in ['psycopg', 'psycopg2']:
    engines = [sqlalchemy.create_engine(f'postgresql+{driver}://{url.split("://")[1]}') for url in sys.argv[1:]]
    rounds = [[seconds_of(engine, f'{driver}_{i}') for engine in engines] for i in range(ROUNDS)]
    found[driver] = [statistics.median(times) for times in zip(*rounds)]
print(json.dumps(found))
