# A controller and three brokers on one machine, for development: docker compose -f deploy/container/compose.yml up --wait
# Clients on this machine connect to localhost:9092, other containers of the network to broker-1:29092.  The console is at
# http://localhost:9404/.
name: weir

x-node: &node
  image: weir:0.4.0
  pull_policy: never
  read_only: true
  restart: unless-stopped
  stop_grace_period: 3m
  ulimits: {nofile: 1048576}
  healthcheck:
    test: [CMD, bash, -c, "exec 3<>/dev/tcp/127.0.0.1/9404 && printf 'GET /readyz\\n\\n' >&3 && read -r _ code _ <&3 && [ $$code = 200 ]"]
    interval: 5s
    start_period: 30s
    start_interval: 500ms

services:
  controller-101:
    <<: *node
    build: {context: ../.., dockerfile: deploy/container/Dockerfile}    # for all four: builds of one tag collide
    volumes: ["controller-101:/var/lib/weir"]
    command: >-
      weir-controller /usr/share/weir/controller.properties --override node.id=101
      --override listeners=CONTROLLER://controller-101:9093 --override controller.http.listener=:9404
  broker-1:
    <<: *node
    depends_on: [controller-101]
    volumes: ["broker-1:/var/lib/weir"]
    ports: ["127.0.0.1:9092:9092", "127.0.0.1:9404:9404"]
    command: >-
      weir-broker /usr/share/weir/broker.properties --override node.id=1 --override http.listener=:9404
      --override controller.quorum.bootstrap.servers=controller-101:9093
      --override listeners=PLAINTEXT://:29092,HOST://:9092 --override listener.security.protocol.map=PLAINTEXT:PLAINTEXT,HOST:PLAINTEXT
      --override advertised.listeners=PLAINTEXT://broker-1:29092,HOST://localhost:9092
  broker-2:
    <<: *node
    depends_on: [controller-101]
    volumes: ["broker-2:/var/lib/weir"]
    ports: ["127.0.0.1:9093:9093"]
    command: >-
      weir-broker /usr/share/weir/broker.properties --override node.id=2 --override http.listener=:9404
      --override controller.quorum.bootstrap.servers=controller-101:9093
      --override listeners=PLAINTEXT://:29092,HOST://:9093 --override listener.security.protocol.map=PLAINTEXT:PLAINTEXT,HOST:PLAINTEXT
      --override advertised.listeners=PLAINTEXT://broker-2:29092,HOST://localhost:9093
  broker-3:
    <<: *node
    depends_on: [controller-101]
    volumes: ["broker-3:/var/lib/weir"]
    ports: ["127.0.0.1:9094:9094"]
    command: >-
      weir-broker /usr/share/weir/broker.properties --override node.id=3 --override http.listener=:9404
      --override controller.quorum.bootstrap.servers=controller-101:9093
      --override listeners=PLAINTEXT://:29092,HOST://:9094 --override listener.security.protocol.map=PLAINTEXT:PLAINTEXT,HOST:PLAINTEXT
      --override advertised.listeners=PLAINTEXT://broker-3:29092,HOST://localhost:9094

volumes: {controller-101: {}, broker-1: {}, broker-2: {}, broker-3: {}}
