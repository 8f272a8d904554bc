# One image for a compute host (`join … --compute`) and for roles by hand (`run <role>…`). See docs/containers.md.
# The base is Debian or Ubuntu, with Node and npm.
ARG BASE=docker.io/library/node:24-slim

FROM $BASE AS pack
COPY . /source
RUN mkdir /tarball && npm pack /source --silent --pack-destination /tarball

FROM $BASE
# The packages that docs/deployment.md lists, and tini, which as PID 1 forwards signals and reaps zombies.
RUN apt-get update \
 && apt-get install -y --no-install-recommends ca-certificates git nftables python3 python3-pip python3-venv tini \
 && rm -rf /var/lib/apt/lists/*

# Empty volumes get these permissions when they are mounted there.
RUN (id node || useradd --create-home node) \
 && install -d -o node -g node -m 700 /data /keys /issuer /backups

COPY --from=pack /tarball /tarball
RUN npm install --global --no-audit --no-fund /tarball/feitian-*.tgz \
 && npm cache clean --force \
 && ln -s "$(npm root --global)/feitian" /feitian
WORKDIR /feitian

# Compiles the command, so that no container has to. A build is found by the times of some files, of which a layer keeps only whole seconds.
RUN touch --no-create --date=@0 infra/bin node_modules/.package-lock.json ../.package-lock.json \
 && feitian --help >/dev/null

# Prepares /compute as a host's directory. `join` would copy Feitian there, which takes long; an image never changes, so a link is enough.
RUN id=$(node --import tsx --input-type=module --eval \
      "import { readInstallation } from './infra/hosts/upgrade/installation.ts'; console.log(readInstallation(process.cwd()).id)") \
 && mkdir -p /compute/versions \
 && ln -s "$(npm root --global)" "/compute/versions/$id" \
 && touch /compute/host-id

USER node
ENTRYPOINT ["tini", "--", "feitian"]
