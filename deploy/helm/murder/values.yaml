# docs/deploy/kubernetes.md explains these values.

image:
  # Required. Build the image from the Containerfile, and push it to your registry.
  repository: ""
  # The default is the chart's version.
  tag: ""
  pullPolicy: IfNotPresent
  # Names of Secrets.
  pullSecrets: []

# 1, or 3 and more. Before you lower it, run `murderctl leave` for the last pod.
replicas: 3

# Kubernetes refuses to change these after the installation.
storage:
  size: 20Gi
  # The default is the cluster's default class. Use a fast block device.
  className: ""

bootstrap:
  # A Secret with the key "secret": at least 32 random characters.
  # By default the chart makes one, and keeps it.
  existingSecret: ""

# These are created once, if the cluster has no users.
initial:
  # For example: example.org
  domain: ""
  # An administrator without a mailbox. Leave it empty to restore a backup.
  admin: admin
  # A Secret with the key "password". By default the chart makes one, and keeps it.
  existingSecret: ""

# Set secretName or acme. Otherwise each pod has a self-signed certificate,
# until you run `murderctl certificate install`.
tls:
  # A Secret of the type kubernetes.io/tls. The pods follow its renewals.
  secretName: ""
  acme:
    directory: ""
    names: []
    email: ""
    agreeToTerms: false

# The ports of the clients' Service.
protocols:
  imap: true    # 143
  imaps: true   # 993
  pop3: false   # 110
  pop3s: false  # 995
  sieve: false  # 4190
  dav: false    # 443
  jmap: false   # 443

# The clients' Service. It never has LMTP or another trusted port.
service:
  type: ClusterIP
  annotations: {}
  # For LoadBalancer and NodePort. With Cluster, the pods do not see the clients' addresses.
  externalTrafficPolicy: Local
  loadBalancerSourceRanges: []
  # Load balancers that send the PROXY protocol. If set, all ports of this Service require it.
  proxyNetworks: []

mta:
  # The networks of the MTA's pods. If set, LMTP takes mail only from them, and the
  # internal Service also has SMTP AUTH (12345), Postfix's lookups (12346) and its
  # quota policy (12340). Required without the NetworkPolicy.
  networks: []

# Who may reach the trusted ports. Each list is the "from" of an ingress rule,
# and an empty one admits nobody. Without mta.networks, LMTP has no other protection.
networkPolicy:
  enabled: true
  # LMTP, and the ports of mta.networks.
  mta:
    - podSelector:
        matchLabels:
          murder-mta: "true"
  # The administrator's page and the REST API. `kubectl port-forward` needs no rule.
  admin: []
  # The status page and /metrics.
  monitoring: []

# Settings of murderd.conf(5). They replace the chart's, and null removes one.
# A change restarts the pods in turn.
#   default_domain: example.org
#   smtp.relay: postfix:25
#   quota.warn_at: [80, 95]
settings: {}

# For murderd's container. A variable such as MURDER_CONF_LDAP_BIND_PASSWORD gives a secret.
extraEnv: []
extraVolumeMounts: []
extraVolumes: []

resources:
  requests:
    cpu: 250m
    memory: 1Gi

# The container that reloads the certificate, and creates what "initial" names.
helperResources:
  requests:
    cpu: 10m
    memory: 16Mi

# One pod on a machine: required or preferred.
antiAffinity: required
# Equally many pods in each zone: required or preferred. The first needs zone labels.
zoneSpreading: preferred
nodeAffinity: {}
nodeSelector: {}
tolerations: []
priorityClassName: ""
podAnnotations: {}
podLabels: {}

# The longest time for which a deleted pod waits until the cluster can lose it.
terminationGracePeriodSeconds: 3600

podSecurityContext:
  runAsNonRoot: true
  runAsUser: 10143
  runAsGroup: 10143
  fsGroup: 10143
  fsGroupChangePolicy: OnRootMismatch
  seccompProfile:
    type: RuntimeDefault

# It is part of each node's address, so set it before the installation.
clusterDomain: cluster.local

# The prefix of all objects' names. The default is RELEASE-murder, or RELEASE if that has "murder".
fullnameOverride: ""
