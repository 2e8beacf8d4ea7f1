# One machine of a site; see docs/deploy/site.md. The settings are in
# /etc/murder-site, so this file is the same everywhere and needs no changes.

x-podman: {in_pod: false}

x-program: &program
  image: localhost/murder-site:${MURDER_TAG:-latest}
  network_mode: host
  restart: always
  stop_grace_period: 60s
  read_only: true
  tmpfs: ["/run:mode=755", "/tmp:mode=1777"]
  # Each starts as root to read the secret, and runs its program as a user.
  cap_drop: [ALL]
  cap_add: [CHOWN, DAC_OVERRIDE, FOWNER, KILL, SETGID, SETUID]
  # SELinux lets containers share sockets only if they have the same level.
  security_opt: [no-new-privileges, "label=level:s0:c143,c993"]

services:
  node:
    <<: *program
    container_name: murder
    command: [run, node]
    build: {context: ../.., dockerfile: Containerfile, target: site}
    volumes:
      - /etc/murder-site:/etc/murder-site:ro,z
      - shared:/run/site
      - node:/var/lib/murder
      - /var/backups/murder:/var/backups/murder:z

  rspamd:
    <<: *program
    container_name: murder-rspamd
    command: [run, rspamd]
    volumes:
      - /etc/murder-site:/etc/murder-site:ro,z
      - shared:/run/site
      - rspamd:/var/lib/rspamd

  postfix:
    <<: *program
    container_name: murder-postfix
    command: [run, postfix]
    volumes:
      - /etc/murder-site:/etc/murder-site:ro,z
      - shared:/run/site
      - queue:/var/spool/postfix

  webmail:
    <<: *program
    container_name: murder-webmail
    command: [run, webmail]
    volumes:
      - /etc/murder-site:/etc/murder-site:ro,z
      - shared:/run/site
      - webmail:/var/lib/roundcube-site

  haproxy:
    <<: *program
    container_name: murder-haproxy
    command: [run, haproxy]
    cap_add: [CHOWN, DAC_OVERRIDE, FOWNER, KILL, SETGID, SETUID,
              NET_BIND_SERVICE]
    volumes:
      - /etc/murder-site:/etc/murder-site:ro,z
      - shared:/run/site

  keepalived:
    <<: *program
    container_name: murder-keepalived
    command: [run, keepalived]
    cap_add: [CHOWN, DAC_OVERRIDE, FOWNER, KILL, SETGID, SETUID,
              NET_ADMIN, NET_RAW]
    volumes:
      - /etc/murder-site:/etc/murder-site:ro,z
      - shared:/run/site

volumes:
  node: {name: murder-site-node}
  queue: {name: murder-site-queue}
  rspamd: {name: murder-site-rspamd}  # what the filter has learned
  webmail: {name: murder-site-webmail}  # only a cache
  shared: {name: murder-site-shared}  # sockets, and a copy of the certificate
