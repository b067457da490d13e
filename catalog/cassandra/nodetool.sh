#!/bin/sh
# Runs nodetool against this node.
exec sh tool.sh org.apache.cassandra.tools.NodeTool -p "$PORT_JMX" -u cassandra -pwf jmx.password "$@"
