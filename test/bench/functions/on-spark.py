# on_spark.py THREADS SCRATCH: runs `enrich` with Spark's mapInPandas for each request on standard input (see peers.ts).
import json
import os
import sys

import orders
from pyspark.sql import SparkSession

RESULT_SCHEMA = """
    order_id long, customer_id long, ordered_at timestamp_ntz, country string, product string, quantity int, unit_price double, discount double,
    comment string, revenue double, is_large boolean, weekday int, email_domain string, is_complaint boolean
"""

threads, scratch = sys.argv[1:3]
os.environ.update(PYSPARK_PYTHON=sys.executable, SPARK_LOCAL_IP="127.0.0.1")
settings = {
    "spark.driver.memory": "4g",
    "spark.driver.host": "127.0.0.1",
    "spark.driver.bindAddress": "127.0.0.1",
    "spark.local.dir": scratch,
    "spark.sql.session.timeZone": "UTC",
    "spark.ui.enabled": "false",
}
spark = SparkSession.builder.master(f"local[{threads}]").appName("functions").config(map=settings).getOrCreate()
spark.sparkContext.addPyFile(orders.__file__)
print("ready", flush=True)
for line in sys.stdin:
    request = json.loads(line)
    spark.conf.set("spark.sql.execution.arrow.maxRecordsPerBatch", request["batchRows"])
    enriched = spark.read.parquet(request["input"]).mapInPandas(lambda batches: map(orders.enrich, batches), RESULT_SCHEMA)
    enriched.write.parquet(request["output"])
    print("ready", flush=True)
spark.stop()
