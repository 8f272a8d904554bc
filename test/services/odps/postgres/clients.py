"""What people do with SQL in Python. Prints the results as JSON, by the names of the functions."""

import asyncio
import datetime
import decimal
import json
import os
import sys
import threading

import asyncpg
import pandas
import psycopg
import sqlalchemy

URL = os.environ["DATABASE_URL"]
LONG_QUERY = "select count(*) from range(10000000) a, range(10000000) b where a.range * b.range % 7 = 3"
engine = sqlalchemy.create_engine(URL.replace("postgres://", "postgresql+psycopg://"))


def parameters():
    with psycopg.connect(URL) as connection:
        values = (1, "x'", datetime.date(2024, 1, 2), decimal.Decimal("1.5"), [1, 2])
        return connection.execute("select %s::int, %s, %s::date, %s::decimal(4, 2), %s::int[]", values).fetchone()


def binary():
    with psycopg.connect(URL) as connection:
        sql = """select id, name, price, played, tags, true, 1.5::double, interval '1 day', '\\x01'::blob, 12345678901234567890123456789012345678::hugeint,
            timestamptz '2024-01-01 00:00:00+00', {'a': 1}, time '10:00:00', date '2024-01-01' from games where id = 1"""
        return connection.cursor(binary=True).execute(sql).fetchone()


def server_cursor():
    with psycopg.connect(URL) as connection, connection.cursor("all") as cursor:
        cursor.itersize = 1000
        cursor.execute("select id from games")
        return sum(1 for _ in cursor)


def cursor_with_hold():
    with psycopg.connect(URL) as connection:
        cursor = connection.cursor("kept", withhold=True)
        cursor.execute("select id from games order by id")
        before = cursor.fetchmany(2)
        connection.commit()
        return before + cursor.fetchmany(2)


def copy_binary():
    with psycopg.connect(URL) as connection, connection.cursor().copy("copy (select id, name, price from games order by id limit 2) to stdout with binary") as copy:
        copy.set_types(["int4", "text", "numeric"])
        return list(copy.rows())


def pipeline():
    with psycopg.connect(URL) as connection, connection.pipeline():
        cursors = [connection.execute("select %s::int", [i]) for i in range(3)]
        return [cursor.fetchone()[0] for cursor in cursors]


def inspect():
    inspector = sqlalchemy.inspect(engine)
    columns = [f"{column['name']} {column['type']}" for column in inspector.get_columns("games")]
    return [inspector.get_table_names(), columns, inspector.get_pk_constraint("games")["constrained_columns"], inspector.get_indexes("games")]


def data_frames():
    frame = pandas.read_sql("select id, price, played from games where id < 5", engine)
    portions = sum(1 for _ in pandas.read_sql("select * from games", engine, chunksize=1000))
    frame.to_sql("copied", engine)
    frame.to_sql("copied", engine, if_exists="append")
    copied = pandas.read_sql_table("copied", engine)
    with engine.begin() as connection:
        connection.exec_driver_sql("drop table copied")
    return [len(pandas.read_sql_table("games", engine)), copied["price"].sum(), str(copied["played"].max()), portions]


def cancel():
    with psycopg.connect(URL, autocommit=True) as connection:
        timer = threading.Timer(0.2, connection.cancel_safe)
        timer.start()
        try:
            connection.execute(LONG_QUERY)
        except psycopg.errors.QueryCanceled as error:
            return [error.sqlstate, connection.execute("select 1").fetchone()[0]]
        finally:
            timer.join()


def with_asyncpg():
    async def ask():
        connection = await asyncpg.connect(URL)
        row = await connection.fetchrow("select * from games where id = $1", 7)
        some = await connection.fetch("select id from games where id = any($1) order by id", [1, 2])
        async with connection.transaction():
            count = 0
            async for _ in connection.cursor("select id from games"):
                count += 1
        try:
            await connection.fetch(LONG_QUERY, timeout=0.2)
        except asyncio.TimeoutError:
            after = ["timeout", await connection.fetchval("select 1")]
        await connection.reset()
        await connection.close()
        return [list(row.values()), [each["id"] for each in some], count, after]

    return asyncio.run(ask())


def schemas():
    with engine.begin() as connection:
        connection.exec_driver_sql("create schema eu")
    pandas.DataFrame({"n": [1, 2]}).to_sql("games", engine, schema="eu", index=False)
    inspector = sqlalchemy.inspect(engine)
    found = [inspector.get_schema_names(), inspector.get_table_names(), inspector.get_table_names("eu")]
    read = pandas.read_sql_table("games", engine, schema="eu")["n"].tolist()
    with engine.begin() as connection:
        connection.exec_driver_sql("drop table eu.games; drop schema eu")
    return [*found, read]


def changed_table():
    async def ask():
        connection = await asyncpg.connect(URL)
        await connection.execute("create table changing (a bigint, b decimal(38, 25))")
        await connection.execute("insert into changing values ($1, $2)", 77, decimal.Decimal("0.1234567890123456789012345"))
        before = dict(await connection.fetchrow("from changing"))
        await connection.execute("drop table changing; create table changing as select 'abcdefgh' as b, 1.5::float as a")
        after = dict(await connection.fetchrow("from changing"))
        await connection.execute("alter table changing rename a to c")
        after.update(await connection.fetchrow("from changing"))
        span = await connection.fetchval("select $1::interval", datetime.timedelta(hours=-1))
        await connection.execute("drop table changing")
        await connection.close()
        return [before, after, span.total_seconds()]

    return asyncio.run(ask())


def failed_replace():
    pandas.DataFrame({"n": [1, 2]}).to_sql("replaced", engine, index=False)
    try:
        pandas.DataFrame({"n": ["3", "four"]}).to_sql("replaced", engine, index=False, if_exists="replace", dtype={"n": sqlalchemy.Integer})
    except Exception:
        kept = pandas.read_sql_table("replaced", engine)["n"].tolist()
    pandas.DataFrame({"m": [5]}).to_sql("replaced", engine, index=False, if_exists="replace")
    replaced = pandas.read_sql_table("replaced", engine).to_dict("list")
    with engine.begin() as connection:
        connection.exec_driver_sql("drop table replaced")
    return [kept, replaced]


def read_only():
    with psycopg.connect(URL) as connection:
        connection.read_only = True
        connection.isolation_level = psycopg.IsolationLevel.SERIALIZABLE
        level = connection.execute("show transaction_isolation").fetchone()[0]
        try:
            connection.execute("delete from games")
        except psycopg.Error as error:
            return [level, error.sqlstate]


def shown(value):
    return value.hex() if isinstance(value, bytes) else str(value)


STEPS = [parameters, binary, server_cursor, cursor_with_hold, copy_binary, pipeline, cancel, inspect, data_frames, with_asyncpg, schemas, changed_table, failed_replace, read_only]
json.dump({step.__name__: step() for step in STEPS}, sys.stdout, default=shown)
