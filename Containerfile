# The images of Murder; see docs/deploy/containers.md.
#
#     podman build --format docker -t murder .
#
# With --build-context package=DIR, it installs the murder_*.deb of that folder
# and compiles nothing. The target site is for deploy/site, and the targets
# haproxy and postfix are for deploy/compose.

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

FROM common AS installed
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

FROM installed AS site
ARG DEBIAN_FRONTEND=noninteractive
RUN echo 'postfix postfix/main_mailer_type select No configuration' \
        | debconf-set-selections \
    && apt-get update \
    && apt-get install -y --no-install-recommends curl haproxy iproute2 \
        keepalived libsasl2-modules openssl postfix postsrsd python3 \
        redis-server rspamd \
    && apt-get clean && rm -rf /var/lib/apt/lists/* /etc/postsrsd.secret \
        /etc/ssl/private/* /etc/ssl/certs/ssl-cert-snakeoil.pem
COPY deploy/site/webmail/debconf deploy/site/webmail/packages /tmp/
RUN debconf-set-selections /tmp/debconf \
    && apt-get update \
    && xargs -a /tmp/packages apt-get install -y --no-install-recommends \
    && apt-get clean && rm -rf /var/lib/apt/lists/* /tmp/*
# Compiles the patterns of domains, which would delay the first start of rspamd.
RUN runuser -u _rspamd -- rspamadm mime urls /etc/debian_version
COPY --chmod=644 deploy/image/main.cf deploy/image/master.cf /etc/postfix/
COPY deploy/site /usr/share/murder-site
RUN cd /usr/share/murder-site && chmod -R u=rwX,go=rX . \
    && webmail/install \
    && cp -r rspamd /etc/ && rm -r /etc/rspamd/override.d \
    && ln -s /etc/murder-site/rspamd /etc/rspamd/override.d \
    && ln -sf /etc/murder-site/murderd.conf /etc/murder/ \
    && ln -s /usr/share/murder-site/murder-site /usr/local/bin/
ENV MAIL_CONFIG=/run/postfix TMPDIR=/tmp
ENTRYPOINT ["tini", "--", "murder-site"]

FROM installed AS murder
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
