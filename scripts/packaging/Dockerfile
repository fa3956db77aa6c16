# From the top of the tree: docker build -f scripts/packaging/Dockerfile -t payledger .
FROM debian:12-slim AS build
COPY . /source
RUN /source/scripts/install-deps && /source/scripts/package --to /packages
RUN cd /packages && rm python3-*.deb && apt-get download libraft0/bookworm-backports

FROM debian:12-slim
COPY --from=build /packages /packages
RUN useradd --uid 10001 --user-group --home-dir /var/lib/payledger --shell /bin/false payledger \
    && apt-get update \
    && apt-get install -y --no-install-recommends systemd-standalone-sysusers /packages/*.deb \
    && rm -r /packages /var/lib/apt/lists/*
USER 10001:10001
VOLUME /var/lib/payledger
EXPOSE 2346 7101
# It never formats by itself: three volumes that were not mounted would become a new, empty ledger.
ENTRYPOINT ["payledgerd"]
CMD ["--help"]
