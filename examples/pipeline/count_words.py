"""Counts the words of the Kafka topic "lines" into the Cassandra table words.counts, until it is killed.

The arguments are Kafka's brokers and Cassandra's nodes, each as HOST:PORT with commas.
Their passwords are in the variables KAFKA_PASSWORD and CASSANDRA_PASSWORD,
and their certificates in KAFKA_TLS and CASSANDRA_TLS.
"""

import os
import re
import subprocess
import sys

from pyspark.sql import SparkSession
from pyspark.sql.functions import col, explode, split


def certificate(variable: str) -> str:
    """Return the certificate of a package's secret, without its key."""
    return re.findall("-+BEGIN CERTIFICATE.*?END CERTIFICATE-+", os.environ[variable], re.DOTALL)[0]


brokers, nodes = sys.argv[1:]
# Cassandra's connector reads only Java's stores. This one has no key, so its password protects nothing.
keytool = os.path.join(os.environ["JAVA_HOME"], "bin", "keytool") if "JAVA_HOME" in os.environ else "keytool"
subprocess.run(
    [keytool, "-importcert", "-noprompt", "-keystore", "cassandra.p12", "-storepass", "public"],
    input=certificate("CASSANDRA_TLS").encode(),
    check=True,
)
kafka_login = (
    "org.apache.kafka.common.security.plain.PlainLoginModule required "
    f'username="kafka" password="{os.environ["KAFKA_PASSWORD"]}";'
)
spark = (
    SparkSession.builder.appName("count-words")
    .config("spark.cassandra.connection.host", nodes)
    .config("spark.cassandra.auth.username", "cassandra")
    .config("spark.cassandra.auth.password", os.environ["CASSANDRA_PASSWORD"])
    .config("spark.cassandra.connection.ssl.enabled", True)
    .config("spark.cassandra.connection.ssl.enabledAlgorithms", "TLS_AES_128_GCM_SHA256")
    .config("spark.cassandra.connection.ssl.trustStore.path", "cassandra.p12")
    .config("spark.cassandra.connection.ssl.trustStore.password", "public")
    .config("spark.sql.shuffle.partitions", 2)
    .getOrCreate()
)
spark.sparkContext.addFile("cassandra.p12")


def store(changed, _batch_id):
    """Write totals rather than increments, so that a batch which is repeated does no harm."""
    writer = changed.write.format("org.apache.spark.sql.cassandra")
    writer.options(keyspace="words", table="counts").mode("append").save()


lines = (
    spark.readStream.format("kafka")
    .option("kafka.bootstrap.servers", brokers)
    .option("kafka.security.protocol", "SASL_SSL")
    .option("kafka.ssl.truststore.type", "PEM")
    .option("kafka.ssl.truststore.certificates", certificate("KAFKA_TLS"))
    .option("kafka.ssl.endpoint.identification.algorithm", "")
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
