#!/usr/bin/env bash
# Measures SeaweedFS through S3: a master, three volume servers, and a filer with the S3 gateway, on loopback. Each object has
# three replicas, which are not synced: in 4.18, `fs.configure -fsync` has no effect on writes through S3.
# Prints one JSON line per operation.
# Usage: SECS=4 MIB=1024 bash seaweedfs.sh
. "$(dirname "$0")/lib.sh"

PREFIX=$PEERS_HOME/seaweedfs
WEED=$(command -v weed || echo "$PREFIX/bin/weed")
if [ ! -x "$WEED" ]; then
  command -v micromamba >/dev/null ||
    fail 'SeaweedFS is missing: put weed on PATH (conda-forge package seaweedfs), or install micromamba, which then downloads it'
  micromamba create -y -p "$PREFIX" -c conda-forge seaweedfs >"$LOGS/micromamba.log" 2>&1 ||
    fail "installing SeaweedFS failed; see $LOGS/micromamba.log"
fi
command -v go >/dev/null || fail 'building the S3 load generator needs Go 1.26 or later'
GOTOOLCHAIN=local go build -C "$HERE/s3-load" -o "$BIN/s3bench" .

# Each server also listens for gRPC, on its port plus 10000.
MASTER=9330 FILER=9334 S3=9335
require_free {,1}933{0..5}
LOOPBACK=(-ip=127.0.0.1 -ip.bind=127.0.0.1)
# weed reads configuration files from the working directory.
cd "$DATA"
mkdir master filer volume-{1,2,3}

# Replication 002: two more copies, on other servers of the same rack.
start seaweedfs-master "$WEED" master "${LOOPBACK[@]}" -port=$MASTER -mdir=master -peers=none -defaultReplication=002 \
  -volumeSizeLimitMB=1024 -telemetry=false
await_port $MASTER
for i in 1 2 3; do
  start seaweedfs-volume-$i "$WEED" volume "${LOOPBACK[@]}" -port=933$i -dir=volume-$i -max=32 -master=127.0.0.1:$MASTER
done
for i in 1 2 3; do await_port 933$i; done

KEY=bench SECRET=secret$RANDOM$RANDOM
cat >s3.json <<END
{ "identities": [{ "name": "bench", "credentials": [{ "accessKey": "$KEY", "secretKey": "$SECRET" }], "actions": ["Admin"] }] }
END
start seaweedfs-filer "$WEED" filer "${LOOPBACK[@]}" -port=$FILER -master=127.0.0.1:$MASTER -defaultStoreDir=filer \
  -localSocket="$DATA/filer.sock" -s3 -s3.ip.bind=127.0.0.1 -s3.port=$S3 -s3.port.iceberg=0 -s3.config=s3.json \
  -s3.localSocket="$DATA/s3.sock"
await_port $S3

# In 4.18 a multipart upload sometimes fails with "the client connection is closing". Such a round is run once more.
load() { timeout 300 "$BIN/s3bench" 127.0.0.1:$S3 $KEY "$SECRET" "$@" >results; }
# The same warm-up as Feitian gets. It also creates the bucket's volumes.
load 64 1 || load 64 1
load "$MIB" "$SECS" || load "$MIB" "$SECS"
cat results
