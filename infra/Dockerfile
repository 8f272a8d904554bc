# One image for all roles. The command chooses them: `run <role> [<role>…]`. Settings come from the environment (see infra/cli/cluster/role-configs.ts).
FROM node:24-slim

# CA certificates are needed for a Temporal server with TLS, and Python for the functions of jobs.
RUN apt-get update && apt-get install -y --no-install-recommends ca-certificates python3 python3-pip && rm -rf /var/lib/apt/lists/*

WORKDIR /feitian
COPY package.json package-lock.json ./
RUN npm ci --no-audit --no-fund && npm cache clean --force

COPY . .
# Compiles the command, so that no container has to.
RUN node infra/bin/feitian.mjs --help >/dev/null

# Empty volumes get these permissions when they are mounted there.
RUN mkdir /data /keys /issuer /backups && chown node:node /data /keys /issuer /backups && chmod 700 /data /keys /issuer /backups
USER node
ENTRYPOINT ["node", "infra/bin/feitian.mjs"]
