# The images of Murder; see docs/deploy/containers.md.
#
#     podman build --format docker -t murder .
#
# With --build-context package=DIR, it installs the murder_*.deb of that folder
# and compiles nothing. The targets haproxy and postfix are for deploy/compose.

# A ready package must have been built for the same release.
ARG BASE=debian:13-slim

FROM ${BASE} AS compile
WORKDIR /source
COPY packages ./
COPY tools/install tools/
RUN tools/install build deb
COPY . .
ARG DEB_BUILD_OPTIONS=""
RUN ./autogen.sh && ./configure && make deb

FROM scratch AS package
COPY --from=compile /source/deb/murder_*.deb /

FROM ${BASE} AS common
ARG DEBIAN_FRONTEND=noninteractive
RUN apt-get update \
    && apt-get install -y --no-install-recommends ca-certificates tini \
    && apt-get clean && rm -rf /var/lib/apt/lists/*

FROM common AS haproxy
ARG DEBIAN_FRONTEND=noninteractive
RUN apt-get update \
    && apt-get install -y --no-install-recommends haproxy iproute2 \
    && apt-get clean && rm -rf /var/lib/apt/lists/*
RUN install -d -o 10143 -g root -m 770 /var/lib/murder-sockets
COPY --chmod=755 deploy/image/murder-haproxy /usr/local/bin/
USER 10143:10143
ENTRYPOINT ["tini", "--"]
CMD ["murder-haproxy"]

FROM common AS postfix
ARG DEBIAN_FRONTEND=noninteractive
# The key that ssl-cert makes would be the same in all containers.
RUN echo 'postfix postfix/main_mailer_type select No configuration' \
        | debconf-set-selections \
    && apt-get update \
    && apt-get install -y --no-install-recommends iproute2 postfix \
    && apt-get clean && rm -rf /var/lib/apt/lists/* \
        /etc/ssl/private/* /etc/ssl/certs/ssl-cert-snakeoil.pem \
    && install -d -o 10143 -g root -m 770 /var/lib/murder-tls
RUN install -d -o 10143 -g postfix -m 770 /var/lib/murder-sockets
COPY --chmod=644 deploy/image/main.cf deploy/image/master.cf /etc/postfix/
COPY --chmod=755 deploy/image/murder-postfix /usr/local/bin/
ENV MAIL_CONFIG=/run/postfix
VOLUME /var/spool/postfix
CMD ["murder-postfix"]

FROM common AS murder
ARG DEBIAN_FRONTEND=noninteractive
COPY --from=package /murder_*.deb /tmp/
# The group root may write too: a container with any other uid has that group.
RUN apt-get update \
    && apt-get install -y --no-install-recommends /tmp/murder_*.deb \
    && apt-get clean && rm -rf /var/lib/apt/lists/* /tmp/*.deb \
    && groupmod --gid 10143 murder \
    && usermod --uid 10143 murder \
    && install -d -o murder -g root -m 770 /var/lib/murder \
        /var/lib/murder-setup /var/lib/murder-tls /var/backups/murder
COPY --chmod=644 deploy/image/murderd.conf /etc/murder/
COPY --chmod=755 deploy/image/murder-entrypoint deploy/image/murder-health \
    deploy/image/murder-compose /usr/local/bin/
USER 10143:10143
ENV TMPDIR=/tmp
VOLUME /var/lib/murder
EXPOSE 1143 1993 8444
HEALTHCHECK --interval=10s --timeout=10s --start-period=60s CMD ["murder-health"]
ENTRYPOINT ["tini", "--", "murder-entrypoint"]
CMD ["murderd"]
