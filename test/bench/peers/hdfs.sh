#!/usr/bin/env bash
# Measures HDFS: one namenode and three datanodes on loopback, three replicas. Prints one JSON line per operation.
# Usage: SECS=4 MIB=1024 bash hdfs.sh
. "$(dirname "$0")/lib.sh"

command -v java >/dev/null || fail 'HDFS needs a JDK: apt install default-jdk-headless'
JARS=$PEERS_HOME/hadoop/jars
if [ ! -d "$JARS" ]; then
  command -v mvn >/dev/null || fail 'downloading HDFS needs Maven: apt install maven'
  # Maven writes beside the pom, so it gets a copy.
  cp "$HERE/hdfs/pom.xml" "$DATA/"
  mvn -q -B -f "$DATA/pom.xml" dependency:copy-dependencies -DoutputDirectory="$JARS.partial" >"$LOGS/mvn.log" 2>&1 ||
    fail "downloading HDFS failed; see $LOGS/mvn.log"
  mv "$JARS.partial" "$JARS"
fi

require_free 9820 9870 98{7,8,9}{1,2,3}
CONF=$DATA/conf
# The daemons require these directories, even if empty.
mkdir -p "$CONF"/webapps/{hdfs,datanode,static}
cat >"$CONF/core-site.xml" <<END
<configuration>
  <property><name>fs.defaultFS</name><value>hdfs://127.0.0.1:9820</value></property>
  <property><name>hadoop.tmp.dir</name><value>$DATA/tmp</value></property>
</configuration>
END
cat >"$CONF/hdfs-site.xml" <<END
<configuration>
  <property><name>dfs.replication</name><value>3</value></property>
  <property><name>dfs.permissions.enabled</name><value>false</value></property>
  <property><name>dfs.namenode.http-address</name><value>127.0.0.1:9870</value></property>
  <property><name>dfs.namenode.name.dir</name><value>$DATA/namenode</value></property>
  <property><name>dfs.namenode.datanode.registration.ip-hostname-check</name><value>false</value></property>
</configuration>
END
cat >"$CONF/log4j.properties" <<END
log4j.rootLogger=ERROR,console
log4j.appender.console=org.apache.log4j.ConsoleAppender
log4j.appender.console.target=System.err
log4j.appender.console.layout=org.apache.log4j.PatternLayout
log4j.appender.console.layout.ConversionPattern=%d %p %c: %m%n
END

export CLASSPATH="$CONF:$JARS/*"
SERVER=org.apache.hadoop.hdfs.server
java $SERVER.namenode.NameNode -format -nonInteractive >"$LOGS/hdfs-format.log" 2>&1 || fail "formatting failed; see $LOGS/hdfs-format.log"
start hdfs-namenode java -Xmx1g $SERVER.namenode.NameNode
await_port 9820
for i in 1 2 3; do
  start hdfs-datanode-$i java -Xmx768m $SERVER.datanode.DataNode -D dfs.datanode.data.dir="$DATA/datanode-$i" \
    -D dfs.datanode.address=127.0.0.1:988$i -D dfs.datanode.http.address=127.0.0.1:989$i -D dfs.datanode.ipc.address=127.0.0.1:987$i
done
for i in 1 2 3; do await_port 988$i; done
# Datanodes register with the namenode after they have opened their ports.
sleep 6

timeout 180 java -Xmx1g "$HERE/hdfs/load.java" hdfs://127.0.0.1:9820 "$MIB" "$SECS"
