# on-spark.py THREADS SCRATCH: runs each request's query, and writes its result as Parquet.
import json
import sys

from pyspark.sql import SparkSession

threads, scratch = sys.argv[1:3]
settings = {
    "spark.driver.memory": "6g",
    "spark.driver.host": "127.0.0.1",
    "spark.driver.bindAddress": "127.0.0.1",
    "spark.local.dir": scratch,
    "spark.sql.shuffle.partitions": "8",
    "spark.ui.enabled": "false",
}
spark = SparkSession.builder.master(f"local[{threads}]").config(map=settings).getOrCreate()
print("ready", flush=True)
for line in sys.stdin:
    spark.sql(json.loads(line)["sql"]).write.mode("overwrite").parquet(f"{scratch}/result")
    print("ready", flush=True)
spark.stop()
