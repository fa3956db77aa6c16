# Three nodes on one machine: see docs/operations/containers.md.
#     docker compose run --rm init && docker compose --profile init rm --force    # a new cluster
#     docker compose up -d
name: payledger

x-container: &container
  image: payledger
  pull_policy: never
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  configs: [{source: cluster, target: /etc/payledger/cluster.conf}]

x-node: &node
  <<: *container
  restart: unless-stopped
  ulimits: {nofile: 65536}
  environment:
    PAYLEDGER_NODES: 127.0.0.1:2346
    PAYLEDGER_CA: /etc/payledger/pki/ca.pem

x-once: &once
  <<: *container
  profiles: [init]
  network_mode: none

x-format: &format
  <<: *once
  depends_on: {certificates: &done {condition: service_completed_successfully}}

services:
  node1:
    <<: *node
    command: [start, --config, /etc/payledger/cluster.conf, --node, "1"]
    ports: ["127.0.0.1:2346:2346"]
    volumes: &volumes1 [data1:/var/lib/payledger, pki:/etc/payledger/pki:ro, backup:/backup,
                        tmp:/tmp]
  node2:
    <<: *node
    command: [start, --config, /etc/payledger/cluster.conf, --node, "2"]
    ports: ["127.0.0.1:2347:2346"]
    volumes: &volumes2 [data2:/var/lib/payledger, pki:/etc/payledger/pki:ro, backup:/backup,
                        tmp:/tmp]
  node3:
    <<: *node
    command: [start, --config, /etc/payledger/cluster.conf, --node, "3"]
    ports: ["127.0.0.1:2348:2346"]
    volumes: &volumes3 [data3:/var/lib/payledger, pki:/etc/payledger/pki:ro, backup:/backup,
                        tmp:/tmp]

  # The image has no shell, so each step of init is a service. The first step fails if certificates
  # exist. A second init therefore formats nothing, even if data volumes are missing.
  certificates:
    <<: *once
    entrypoint: [payledger]
    command: [pki, init, --dir, /etc/payledger/pki, --nodes, "3",
              --host, 1=node1, --host, 2=node2, --host, 3=node3]
    volumes: [pki:/etc/payledger/pki]
  format1:
    <<: *format
    command: [format, --config, /etc/payledger/cluster.conf, --node, "1"]
    volumes: *volumes1
  format2:
    <<: *format
    command: [format, --config, /etc/payledger/cluster.conf, --node, "2"]
    volumes: *volumes2
  format3:
    <<: *format
    command: [format, --config, /etc/payledger/cluster.conf, --node, "3"]
    volumes: *volumes3
  init:
    <<: *once
    depends_on: {format1: *done, format2: *done, format3: *done}
    command: [test, --config, /etc/payledger/cluster.conf, --node, "1"]
    volumes: *volumes1

configs:
  cluster: {file: compose.conf}

volumes: {data1: {}, data2: {}, data3: {}, pki: {}, backup: {}, tmp: {}}
