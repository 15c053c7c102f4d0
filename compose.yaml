# Three nodes on one machine: docker compose up --build
# The admin token is in the first node's volume: docker compose exec node-1 cat /data/admin.token

x-node: &node # The first node builds the image for all three.
  image: quorate:local
  pull_policy: never
  restart: unless-stopped
  stop_grace_period: 30s
  cap_drop: [ALL]
  security_opt: ['no-new-privileges:true']

x-joiner: &joiner
  <<: *node
  depends_on:
    node-1:
      condition: service_healthy

services:
  node-1:
    <<: *node
    build: .
    environment:
      # The node creates a cluster if its data folder is empty. Later starts ignore this setting.
      QUORATE_BOOTSTRAP: 'true'
      QUORATE_ADVERTISE: node-1:8751
      QUORATE_ALLOW_HOST: node-1,localhost
    ports: ['127.0.0.1:8750:8750']
    volumes: ['data-1:/data']

  node-2:
    <<: *joiner
    environment:
      # The first node has created this token. Once this node is a member, it no longer needs one.
      QUORATE_JOIN: '@/first/join.token'
      QUORATE_ADVERTISE: node-2:8751
      QUORATE_ALLOW_HOST: node-2,localhost
    ports: ['127.0.0.1:8760:8750']
    volumes: ['data-2:/data', 'data-1:/first:ro']

  node-3:
    <<: *joiner
    environment:
      QUORATE_JOIN: '@/first/join.token'
      QUORATE_ADVERTISE: node-3:8751
      QUORATE_ALLOW_HOST: node-3,localhost
    ports: ['127.0.0.1:8770:8750']
    volumes: ['data-3:/data', 'data-1:/first:ro']

volumes:
  data-1:
  data-2:
  data-3:
