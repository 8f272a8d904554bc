"""Loads and reads tables with ADBC and the newest protocol of libpq, and prints what it reads."""
import datetime
import sys

import adbc_driver_postgresql.dbapi as adbc
import psycopg
import pyarrow

table = pyarrow.table({
    "Id": [1, 2**60],
    "x": [2.5, None],
    "s": ["a\n\"b", ""],
    "yes": [True, False],
    "at": [datetime.datetime(2026, 1, 2, 3, 4, 5, 6), None],
    "day": [datetime.date(2026, 1, 2), None],
    "data": [b"\0\xff", b""],
    "list": [[1, 2], []],
})
with adbc.connect(sys.argv[1]) as connection, connection.cursor() as cursor:
    print([cursor.adbc_ingest("Loaded", table, mode=mode) for mode in ("replace", "append")])
    connection.commit()
    cursor.execute('select * from "Loaded"')
    print(cursor.fetchall(), connection.adbc_get_table_schema("Loaded").types)

with psycopg.connect(sys.argv[1], max_protocol_version="latest", autocommit=True) as connection:
    with connection.cursor().copy('copy "Loaded" ("Id", s) from stdin') as copy:
        copy.write_row((3, "tab\t"))
    print(connection.pgconn.exec_params(b"select $1::int", []).error_field(ord("C")))
    print(connection.execute('select s from "Loaded" where "Id" = 3').fetchall())
