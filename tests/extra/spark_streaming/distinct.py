"""Copies the first record of each key from topic "events" to topic "distinct", with its value in capitals. Arguments: the
brokers, the checkpoint's folder, and a file: when that exists, the job processes what is left and ends."""

import os
import sys

from pyspark.sql import SparkSession

servers, checkpoint, stop_file = sys.argv[1:]
spark = SparkSession.builder.getOrCreate()
events = (spark.readStream.format("kafka").option("kafka.bootstrap.servers", servers).option("subscribe", "events")
          .option("startingOffsets", "earliest").load())
query = (events.dropDuplicates(["key"]).selectExpr("key", "upper(string(value)) AS value")
         .writeStream.format("kafka").option("kafka.bootstrap.servers", servers).option("topic", "distinct")
         .option("checkpointLocation", checkpoint).start())
while not os.path.exists(stop_file):
    query.awaitTermination(1)
query.processAllAvailable()
query.stop()
