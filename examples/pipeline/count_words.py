"""Counts the words of the Kafka topic "lines" into the Cassandra table words.counts, until it is killed.

The arguments are Kafka's brokers and Cassandra's nodes, each as HOST:PORT with commas.
Their passwords are in the variables KAFKA_PASSWORD and CASSANDRA_PASSWORD.
"""

import os
import sys

from pyspark.sql import SparkSession
from pyspark.sql.functions import col, explode, split

brokers, nodes = sys.argv[1:]
kafka_login = (
    "org.apache.kafka.common.security.plain.PlainLoginModule required "
    f'username="kafka" password="{os.environ["KAFKA_PASSWORD"]}";'
)
spark = (
    SparkSession.builder.appName("count-words")
    .config("spark.cassandra.connection.host", nodes)
    .config("spark.cassandra.auth.username", "cassandra")
    .config("spark.cassandra.auth.password", os.environ["CASSANDRA_PASSWORD"])
    .config("spark.sql.shuffle.partitions", 2)
    .getOrCreate()
)


def store(changed, _batch_id):
    """Write totals rather than increments, so that a batch which is repeated does no harm."""
    writer = changed.write.format("org.apache.spark.sql.cassandra")
    writer.options(keyspace="words", table="counts").mode("append").save()


lines = (
    spark.readStream.format("kafka")
    .option("kafka.bootstrap.servers", brokers)
    .option("kafka.security.protocol", "SASL_PLAINTEXT")
    .option("kafka.sasl.mechanism", "PLAIN")
    .option("kafka.sasl.jaas.config", kafka_login)
    .option("subscribe", "lines")
    .option("startingOffsets", "earliest")
    .load()
)
words = lines.select(explode(split(col("value").cast("string"), r"\s+")).alias("word"))
counts = words.where(col("word") != "").groupBy("word").count().withColumnRenamed("count", "total")
query = counts.writeStream.outputMode("update").foreachBatch(store).trigger(processingTime="2 seconds")
query.start().awaitTermination()
