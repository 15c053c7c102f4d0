# The program and its packages, bundled into a few files. Node comes with the image.
FROM node:26-trixie-slim AS bundle
WORKDIR /source
COPY package.json package-lock.json ./
COPY scripts/prepare.sh scripts/prepare.sh
RUN npm ci --no-audit --no-fund
COPY . .
RUN node scripts/bundle-program.ts /opt/quorate && rm /opt/quorate/node_modules

FROM node:26-trixie-slim
RUN apt-get update \
  && apt-get install --yes --no-install-recommends tini \
  && rm -rf /var/lib/apt/lists/* \
  && groupadd --gid 10001 quorate \
  && useradd --uid 10001 --gid quorate --home-dir /data --shell /usr/sbin/nologin quorate \
  && install --directory --owner quorate --group quorate --mode 0700 /data
WORKDIR /opt/quorate
COPY --from=bundle /opt/quorate .
RUN ln -s /opt/quorate/scripts/quorate /usr/local/bin/quorate

# By number, so that Kubernetes can see that it is not root.
USER 10001:10001
ENV QUORATE_DATA=/data QUORATE_HTTP=0.0.0.0:8750 QUORATE_P2P=0.0.0.0:8751 QUORATE_GRPC=0.0.0.0:8752
# The output of a container is a log.
ENV QUORATE_NO_PRINT_TOKENS=true
VOLUME /data
# HTTP, libp2p, gRPC, and libp2p for blobs.
EXPOSE 8750 8751 8752 8753
STOPSIGNAL SIGTERM
# A worker has no port, and exits by itself when it reaches no member.
HEALTHCHECK --interval=10s --timeout=3s --start-period=30s --retries=3 \
  CMD ["node", "-e", "fs.readFileSync('/proc/1/cmdline', 'utf8').includes('quorate\\0worker\\0') || fetch('http://127.0.0.1:8750/healthz').then((answer) => process.exit(answer.ok ? 0 : 1), () => process.exit(1))"]

# Jobs are children of children: tini reaps what they leave behind.
ENTRYPOINT ["tini", "--", "quorate"]
CMD ["up"]
