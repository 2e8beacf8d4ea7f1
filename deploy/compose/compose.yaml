# Three nodes, HAProxy and Postfix; see docs/deploy/containers.md.
#
#     MAIL_DOMAIN=example.org podman-compose up -d

x-node: &node
  image: localhost/murder:${MURDER_TAG:-latest}
  command: [murder-compose]
  env_file: [nodes.env]
  environment:
    MAIL_DOMAIN: ${MAIL_DOMAIN:?set MAIL_DOMAIN to your mail domain}
    MAIL_HOST: ${MAIL_HOST:-mail}
    MURDER_CONF_BOOTSTRAP_MEMBERS: n1:2005,n2:2005,n3:2005
  healthcheck:
    test: murder-health
    interval: 10s
    timeout: 10s
    start_period: 60s
  restart: always
  stop_grace_period: 60s
  read_only: true
  tmpfs: ["/tmp:mode=1777"]
  cap_drop: [ALL]
  security_opt: [no-new-privileges]

services:
  n1:
    <<: *node
    container_name: murder-n1
    hostname: n1
    volumes:
      - n1:/var/lib/murder
      - setup:/var/lib/murder-setup
      - tls:/var/lib/murder-tls
      - backups:/var/backups/murder
    build: {context: ../.., dockerfile: Containerfile, target: murder}

  n2:
    <<: *node
    container_name: murder-n2
    hostname: n2
    volumes:
      - n2:/var/lib/murder
      - setup:/var/lib/murder-setup
      - tls:/var/lib/murder-tls
      - backups:/var/backups/murder

  n3:
    <<: *node
    container_name: murder-n3
    hostname: n3
    volumes:
      - n3:/var/lib/murder
      - setup:/var/lib/murder-setup
      - tls:/var/lib/murder-tls
      - backups:/var/backups/murder

  haproxy:
    container_name: murder-haproxy
    image: localhost/murder-haproxy:${MURDER_TAG:-latest}
    build: {context: ../.., dockerfile: Containerfile, target: haproxy}
    environment:
      NODES: n1 n2 n3
    ports:
      - "25:2525"  # SMTP
      - "587:2587"  # submission
      - "465:2465"  # submission with implicit TLS
      - "143:1143"  # IMAP
      - "993:1993"  # IMAP with implicit TLS
      - "4190:4190"  # ManageSieve
      - "80:8081"  # the challenges of ACME
      - "443:8443"  # /account, CalDAV, CardDAV, JMAP
      - "${ADMIN_ADDRESS:-127.0.0.1}:8444:8444"  # /admin, the REST API
    volumes:
      - sockets:/var/lib/murder-sockets
    restart: always
    read_only: true
    tmpfs: ["/tmp:mode=1777"]
    cap_drop: [ALL]
    # SELinux lets containers share sockets only if they have the same level.
    security_opt: [no-new-privileges, "label=level:s0:c143,c993"]

  postfix:
    container_name: murder-postfix
    image: localhost/murder-postfix:${MURDER_TAG:-latest}
    build: {context: ../.., dockerfile: Containerfile, target: postfix}
    env_file: [postfix.env]
    environment:
      MAIL_DOMAIN: ${MAIL_DOMAIN:?set MAIL_DOMAIN to your mail domain}
      MAIL_HOST: ${MAIL_HOST:-mail}
    volumes:
      - queue:/var/spool/postfix
      - tls:/var/lib/murder-tls:ro
      - sockets:/var/lib/murder-sockets
    restart: always
    read_only: true
    tmpfs: ["/run:mode=755", "/tmp:mode=1777"]
    # Postfix's master process must be root.
    cap_drop: [ALL]
    cap_add: [CHOWN, DAC_OVERRIDE, FOWNER, KILL, SETGID, SETUID]
    security_opt: [no-new-privileges, "label=level:s0:c143,c993"]

volumes:
  n1: {name: murder-n1}
  n2: {name: murder-n2}
  n3: {name: murder-n3}
  setup: {name: murder-setup}  # the cluster's secret and the first passwords
  tls: {name: murder-tls}  # the certificate, for Postfix
  sockets: {name: murder-sockets}  # between HAProxy and Postfix
  queue: {name: murder-queue}
  backups: {name: murder-backups}
