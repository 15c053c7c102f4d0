# This stage bundles the program and its packages into a few files. Node comes with the base image.
FROM node:26-trixie-slim AS bundle
WORKDIR /source
COPY package.json package-lock.json ./
COPY scripts/prepare.sh scripts/prepare.sh
RUN npm ci --no-audit --no-fund
COPY . .
RUN node scripts/bundle-program.ts /opt/quorate && rm /opt/quorate/node_modules

FROM node:26-trixie-slim
# Pipelines need git, which clones with HTTPS or SSH. Jobs call the API with curl.
RUN apt-get update \
  && apt-get install --yes --no-install-recommends ca-certificates curl git openssh-client tini \
  && rm -rf /var/lib/apt/lists/* \
  && groupadd --gid 10001 quorate \
  && useradd --uid 10001 --gid quorate --home-dir /data --shell /usr/sbin/nologin quorate \
  && install --directory --owner quorate --group quorate --mode 0700 /data
WORKDIR /opt/quorate
COPY --from=bundle /opt/quorate .
RUN ln -s /opt/quorate/scripts/quorate /usr/local/bin/quorate

# The user is given by number, so that Kubernetes can verify that it is not root.
USER 10001:10001
# The node listens on all IPv4 addresses, and on all IPv6 addresses where IPv6 is enabled.
ENV QUORATE_DATA=/data QUORATE_HTTP=[::]:8750 QUORATE_P2P=[::]:8751 QUORATE_GRPC=[::]:8752
# The output of a container goes to a log, where tokens do not belong.
ENV QUORATE_NO_PRINT_TOKENS=true
VOLUME /data
# The ports are for HTTP, libp2p, gRPC, and libp2p for blobs.
EXPOSE 8750 8751 8752 8753
STOPSIGNAL SIGTERM
# A worker always counts as healthy: it has no port, and exits by itself when it reaches no member.
# Compose gives up on a container that is unhealthy once, so the start period allows for a slow machine.
HEALTHCHECK --interval=10s --timeout=10s --start-period=5m --retries=3 \
  CMD tr '\0' ' ' </proc/1/cmdline | grep -q 'quorate worker ' \
  || curl --fail --silent --show-error --noproxy '*' "http://127.0.0.1:${QUORATE_HTTP##*:}/healthz" || exit 1

# Jobs are not direct children of the node, and tini reaps the orphaned processes that they leave behind.
ENTRYPOINT ["tini", "--", "quorate"]
CMD ["up"]
