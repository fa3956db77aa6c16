# From the top of the tree: docker build -f scripts/packaging/Dockerfile -t payledger .
# See docs/operations/containers.md for --build-context archive=DIR and --target connect.
FROM debian:13-slim AS build
COPY . /source
RUN /source/scripts/install-deps --package && /source/scripts/package --to /packages \
    && mkdir /archive && tar -xzf /packages/*.tar.gz -C /archive --strip-components=1

FROM debian:13-slim AS python
RUN apt-get update \
    && apt-get install -y --no-install-recommends ca-certificates python3-defusedxml \
        python3-charset-normalizer python3-h11 python3-psycopg tzdata \
    && rm -r /var/lib/apt/lists/*

# Without a shell, only WORKDIR creates a directory, and only COPY sets its owner.
FROM scratch AS directories
WORKDIR /parents/etc/payledger
WORKDIR /parents/var/lib
WORKDIR /empty

# No stage from here on runs a command, so any machine can build them for any architecture.
FROM scratch AS connect
COPY --from=python / /
COPY --from=directories --chown=10001:10001 /empty /var/lib/payledger
COPY sdk/python/payledger /usr/lib/python3/dist-packages/payledger
COPY connect/payledger_connect /usr/lib/python3/dist-packages/payledger_connect
COPY connect/payledger-connect /usr/bin/
COPY LICENSE /usr/share/doc/payledger-connect/
ENV PATH=/usr/bin
USER 10001:10001
WORKDIR /var/lib/payledger
ENTRYPOINT ["payledger-connect"]
CMD ["--help"]

FROM scratch AS archive
COPY --from=build /archive /

FROM scratch
COPY --from=archive / /usr/
COPY --from=directories /parents /
# A new named volume gets the owner of the directory that it covers.
COPY --from=directories --chown=10001:10001 /empty /var/lib/payledger
COPY --from=directories --chown=10001:10001 /empty /etc/payledger/pki
COPY --from=directories --chown=10001:10001 /empty /backup
COPY --from=directories --chown=10001:10001 /empty /tmp
ENV PATH=/usr/bin HOME=/var/lib/payledger
USER 10001:10001
VOLUME /var/lib/payledger
EXPOSE 2346 7101
# It never formats by itself: three volumes that were not mounted would become a new, empty ledger.
ENTRYPOINT ["payledgerd"]
CMD ["--help"]
