# All of Feitian in containers on one host: Temporal with its own Postgres, Feitian's Postgres, three nodes, and monitoring.
#
#   npx feitian dashboards --prometheus http://prometheus:9090 --temporal-ui http://localhost:8080 --mounted-at /etc/feitian/dashboards
#   docker compose -f infra/compose.yaml up --build
#
# The first command writes dashboards/generated, which Prometheus and Grafana mount. Then: Web UI http://localhost:8080,
# Grafana http://localhost:3000, Prometheus http://localhost:9090, services http://<name>.localhost:8000,
# S3 http://localhost:9000. All ports are only published on this host.
name: feitian

x-role: &role
  image: feitian
  build:
    context: ..
    dockerfile: infra/Dockerfile
  # Jobs leave zombie processes, which an init process must reap.
  init: true
  restart: unless-stopped
  stop_grace_period: 15s
  networks: [feitian]
  volumes:
    - keys:/keys:ro
  depends_on:
    keys:
      condition: service_completed_successfully
    prepare:
      condition: service_completed_successfully
    nuwa-1:
      condition: service_started
    nuwa-2:
      condition: service_started
    nuwa-3:
      condition: service_started

x-environment: &environment
  FEITIAN_CLUSTER: local
  FEITIAN_DATA: /data
  FEITIAN_LISTEN: tcp://0.0.0.0:0
  FEITIAN_METRICS: 0.0.0.0:9411
  FEITIAN_NUWA: tcp://nuwa-1:7000,tcp://nuwa-2:7000,tcp://nuwa-3:7000
  FEITIAN_TRUST: /keys/trust.json
  TEMPORAL_ADDRESS: temporal:7233
  TEMPORAL_NAMESPACE: default

# From version 18 on, the image has another default. With this one, existing volumes open in the version that wrote them.
x-postgres-data: &postgres-data
  PGDATA: /var/lib/postgresql/data

x-database: &database
  FEITIAN_DATABASE_URL: postgres://feitian:${FEITIAN_POSTGRES_PASSWORD:-feitian}@postgres:5432/feitian

services:
  # ---- Feitian's Postgres: metadata of Pangu, records of Shennong, desired state of Dayu ----
  postgres:
    image: postgres:${POSTGRES_VERSION:-16}
    restart: unless-stopped
    environment:
      <<: *postgres-data
      POSTGRES_USER: feitian
      POSTGRES_PASSWORD: ${FEITIAN_POSTGRES_PASSWORD:-feitian}
      POSTGRES_DB: feitian
    volumes:
      - postgres:/var/lib/postgresql/data
    networks: [feitian]
    healthcheck:
      test: [CMD-SHELL, pg_isready -U feitian]
      interval: 2s
      timeout: 5s
      retries: 60

  # ---- Temporal with its official images: a database, its schema, the server, a namespace, the Web UI ----
  temporal-postgres:
    image: postgres:${POSTGRES_VERSION:-16}
    restart: unless-stopped
    environment:
      <<: *postgres-data
      POSTGRES_USER: temporal
      POSTGRES_PASSWORD: ${TEMPORAL_POSTGRES_PASSWORD:-temporal}
    volumes:
      - temporal-postgres:/var/lib/postgresql/data
    networks: [feitian]
    healthcheck:
      test: [CMD-SHELL, pg_isready -U temporal]
      interval: 2s
      timeout: 5s
      retries: 60

  temporal-schema:
    image: temporalio/admin-tools:${TEMPORAL_VERSION:-1.31.0}
    restart: on-failure:5
    environment:
      SQL_PLUGIN: postgres12
      SQL_HOST: temporal-postgres
      SQL_PORT: "5432"
      SQL_USER: temporal
      SQL_PASSWORD: ${TEMPORAL_POSTGRES_PASSWORD:-temporal}
    entrypoint: [/bin/sh, -ec]
    command:
      - |
        for name in temporal temporal_visibility; do
          case $$name in temporal) schema=temporal ;; *) schema=visibility ;; esac
          temporal-sql-tool --db $$name create
          temporal-sql-tool --db $$name setup-schema -v 0.0
          temporal-sql-tool --db $$name update-schema -d /etc/temporal/schema/postgresql/v12/$$schema/versioned
        done
    networks: [feitian]
    depends_on:
      temporal-postgres:
        condition: service_healthy

  temporal:
    image: temporalio/server:${TEMPORAL_VERSION:-1.31.0}
    restart: unless-stopped
    environment:
      DB: postgres12
      DB_PORT: "5432"
      POSTGRES_SEEDS: temporal-postgres
      POSTGRES_USER: temporal
      POSTGRES_PWD: ${TEMPORAL_POSTGRES_PASSWORD:-temporal}
      BIND_ON_IP: 0.0.0.0
      PROMETHEUS_ENDPOINT: 0.0.0.0:9090
      DYNAMIC_CONFIG_FILE_PATH: /etc/temporal/feitian.yaml
    volumes:
      - ./compose/temporal.yaml:/etc/temporal/feitian.yaml:ro
    networks: [feitian]
    ports: ["127.0.0.1:7233:7233"]
    healthcheck:
      test: [CMD, nc, -z, localhost, "7233"]
      interval: 2s
      timeout: 3s
      retries: 60
    depends_on:
      temporal-schema:
        condition: service_completed_successfully

  temporal-namespace:
    image: temporalio/admin-tools:${TEMPORAL_VERSION:-1.31.0}
    restart: on-failure:10
    environment:
      TEMPORAL_ADDRESS: temporal:7233
    entrypoint: [/bin/sh, -ec]
    command:
      - temporal operator namespace describe -n default || temporal operator namespace create -n default --retention 7d
    networks: [feitian]
    depends_on:
      temporal:
        condition: service_healthy

  temporal-ui:
    image: temporalio/ui:${TEMPORAL_UI_VERSION:-2.49.1}
    restart: unless-stopped
    environment:
      TEMPORAL_ADDRESS: temporal:7233
    networks: [feitian]
    ports: ["127.0.0.1:8080:8080"]
    depends_on:
      temporal:
        condition: service_healthy

  # ---- runs once before all roles: creates their keys. The keys of the issuer and the administrator stay in a volume that no role mounts ----
  keys:
    <<: *role
    restart: on-failure:10
    command: [key, roles, --dir, /issuer, --out, /keys, --nodes, "node-1,node-2,node-3", --nuwa-servers, "nuwa-1,nuwa-2,nuwa-3", --ttl, 365d]
    volumes:
      - issuer:/issuer
      - keys:/keys
    depends_on: {}

  # ---- runs once before all roles: creates Feitian's tables, and its search attributes in Temporal ----
  prepare:
    <<: *role
    restart: on-failure:10
    command: [migrate]
    environment:
      <<: [*environment, *database]
    volumes: []
    depends_on:
      postgres:
        condition: service_healthy
      temporal-namespace:
        condition: service_completed_successfully

  # ---- three Nuwa servers, of which two must be running. For ZooKeeper clients: localhost:2181, 2182 and 2183 ----
  nuwa-1: &nuwa
    <<: *role
    command: [run, nuwa]
    environment: &nuwa-environment
      <<: *environment
      FEITIAN_LISTEN: tcp://0.0.0.0:7000
      FEITIAN_NUWA_ID: nuwa-1
      FEITIAN_NUWA_MEMBERS: nuwa-1=tcp://nuwa-1:7000,nuwa-2=tcp://nuwa-2:7000,nuwa-3=tcp://nuwa-3:7000
      FEITIAN_ZOOKEEPER: 0.0.0.0:2181
      FEITIAN_IDENTITY: /keys/services/nuwa/nuwa-1.pem
    volumes:
      - keys:/keys:ro
      - nuwa-1:/data
    ports: ["127.0.0.1:2181:2181"]
    depends_on:
      keys:
        condition: service_completed_successfully

  nuwa-2:
    <<: *nuwa
    environment:
      <<: *nuwa-environment
      FEITIAN_NUWA_ID: nuwa-2
      FEITIAN_IDENTITY: /keys/services/nuwa/nuwa-2.pem
    volumes:
      - keys:/keys:ro
      - nuwa-2:/data
    ports: ["127.0.0.1:2182:2181"]

  nuwa-3:
    <<: *nuwa
    environment:
      <<: *nuwa-environment
      FEITIAN_NUWA_ID: nuwa-3
      FEITIAN_IDENTITY: /keys/services/nuwa/nuwa-3.pem
    volumes:
      - keys:/keys:ro
      - nuwa-3:/data
    ports: ["127.0.0.1:2183:2181"]

  # ---- the roles of the whole cluster ----

  # The roles up to the next mark come from their role.ts; `npm run docs` writes them.
  # <!-- generated: roles -->

  # names of files, and where their chunks are
  pangu-master:
    <<: *role
    command: [run, pangu-master]
    environment:
      <<: [*environment, *database]
      FEITIAN_IDENTITY: /keys/services/pangu-master.pem

  # shares out the nodes' resources
  fuxi-master:
    <<: *role
    command: [run, fuxi-master]
    environment:
      <<: *environment
      FEITIAN_IDENTITY: /keys/services/fuxi-master.pem

  # which services run where, in which version; the secret store
  dayu-master:
    <<: *role
    command: [run, dayu-master]
    environment:
      <<: [*environment, *database]
      FEITIAN_IDENTITY: /keys/services/dayu-master.pem

  # one address for the services of all nodes
  router:
    <<: *role
    command: [run, router]
    environment:
      <<: *environment
      FEITIAN_IDENTITY: /keys/services/router.pem
      FEITIAN_ROUTER: 0.0.0.0:8000
    ports: ["127.0.0.1:8000:8000"]

  # object storage for S3 clients
  oss:
    <<: *role
    command: [run, oss]
    environment:
      <<: [*environment, *database]
      FEITIAN_IDENTITY: /keys/services/oss.pem
      FEITIAN_OSS: 0.0.0.0:9000
    ports: ["127.0.0.1:9000:9000"]

  # tables for DynamoDB clients
  ots:
    <<: *role
    command: [run, ots]
    environment:
      <<: [*environment, *database]
      FEITIAN_IDENTITY: /keys/services/ots.pem
      FEITIAN_OTS: 0.0.0.0:8001
    ports: ["127.0.0.1:8001:8001"]

  # answers SQL over files and tables
  odps:
    <<: *role
    command: [run, odps]
    environment:
      <<: [*environment, *database]
      FEITIAN_IDENTITY: /keys/services/odps.pem
      FEITIAN_SQL: 0.0.0.0:5433
    ports: ["127.0.0.1:5433:5433"]

  # <!-- end -->

  worker:
    <<: *role
    command: [run, worker]
    # Database and volume are needed for backups: `feitian backup /backups`.
    environment:
      <<: [*environment, *database]
      FEITIAN_IDENTITY: /keys/services/worker.pem
    volumes:
      - keys:/keys:ro
      - backups:/backups

  shennong:
    <<: *role
    command: [run, shennong]
    environment:
      <<: [*environment, *database]
      FEITIAN_IDENTITY: /keys/services/shennong.pem
      FEITIAN_HTTP: 0.0.0.0:9412
      FEITIAN_SCRAPE: temporal=temporal:9090

  # The authority issues certificates for clusters that use TLS between hosts. This one runs on a single host without TLS.
  zhongkui:
    <<: *role
    command: [run, zhongkui]
    environment:
      <<: *environment
      FEITIAN_IDENTITY: /keys/services/zhongkui.pem
      FEITIAN_LISTEN: tcp://0.0.0.0:7001
    volumes:
      - keys:/keys:ro
      - zhongkui:/data

  # ---- three nodes in two racks; each stores chunks and runs job instances ----
  node-1: &node
    <<: *role
    command: [run, pangu-chunk, tubo]
    # Services end with their container, so Tubo must stop them.
    stop_signal: SIGINT
    environment:
      <<: *environment
      FEITIAN_NODE: node-1
      FEITIAN_RACK: rack-a
      FEITIAN_IDENTITY: /keys/services/node/node-1.pem
    volumes:
      - keys:/keys:ro
      - node-1:/data

  node-2:
    <<: *node
    environment:
      <<: *environment
      FEITIAN_NODE: node-2
      FEITIAN_RACK: rack-a
      FEITIAN_IDENTITY: /keys/services/node/node-2.pem
    volumes:
      - keys:/keys:ro
      - node-2:/data

  node-3:
    <<: *node
    environment:
      <<: *environment
      FEITIAN_NODE: node-3
      FEITIAN_RACK: rack-b
      FEITIAN_IDENTITY: /keys/services/node/node-3.pem
    volumes:
      - keys:/keys:ro
      - node-3:/data

  # ---- monitoring ----
  prometheus:
    image: prom/prometheus:${PROMETHEUS_VERSION:-v2.55.1}
    restart: unless-stopped
    volumes:
      - ./prometheus/prometheus.yml:/etc/prometheus/prometheus.yml:ro
      - ../dashboards/generated/rules:/etc/prometheus/rules:ro
      - prometheus:/prometheus
    networks: [feitian]
    ports: ["127.0.0.1:9090:9090"]

  alertmanager:
    image: prom/alertmanager:${ALERTMANAGER_VERSION:-v0.27.0}
    restart: unless-stopped
    volumes:
      - ./prometheus/alertmanager.yml:/etc/alertmanager/alertmanager.yml:ro
      - alertmanager:/alertmanager
    networks: [feitian]
    ports: ["127.0.0.1:9093:9093"]

  grafana:
    image: grafana/grafana:${GRAFANA_VERSION:-11.6.0}
    restart: unless-stopped
    environment:
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_SECURITY_ADMIN_PASSWORD: ${GRAFANA_PASSWORD:-feitian}
      GF_ANALYTICS_REPORTING_ENABLED: "false"
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /etc/feitian/dashboards/feitian-overview.json
    volumes:
      - ../dashboards/generated/provisioning:/etc/grafana/provisioning:ro
      - ../dashboards/generated/dashboards:/etc/feitian/dashboards:ro
      - grafana:/var/lib/grafana
    networks: [feitian]
    ports: ["127.0.0.1:3000:3000"]
    depends_on:
      prometheus:
        condition: service_started

networks:
  feitian: {}

volumes:
  postgres: {}
  temporal-postgres: {}
  nuwa-1: {}
  nuwa-2: {}
  nuwa-3: {}
  node-1: {}
  node-2: {}
  node-3: {}
  zhongkui: {}
  issuer: {}
  backups: {}
  keys: {}
  prometheus: {}
  alertmanager: {}
  grafana: {}
