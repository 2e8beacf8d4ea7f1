murderd.conf(5)

# NAME

murderd.conf - configuration file of murderd

# DESCRIPTION

*murderd*(8) reads _/etc/murder/murderd.conf_ at startup and at each reload.
Every setting has a default, so the file may be empty or missing. It is text of
at most 1 MiB, in UTF-8 or in UTF-16 with a byte order mark. Its lines end in
LF, CRLF or CR.

Unknown settings, wrong types, bad units and values out of range are errors. So
is a text that cannot be what the setting needs, such as a domain or a host name.
*murderd* reports each with its line number and does not start.
*murderd --check* tests the file without starting the daemon, and
*murderctl config show* prints the values in force.

# SYNTAX

A setting has the form _name = value;_. Sections use braces, lists use brackets,
and comments start with _#_ or _//_. A setting can be written inside its section
or with its full dotted name, but only once:

```
tls = { key = "/etc/ssl/private/mail.key"; };
tls.certificate = "/etc/ssl/mail.pem";
```

Strings
	Quotes are needed only if the value contains spaces, brackets or one of
	_# = , ;_ or starts with a non-ASCII character.

Booleans
	*true* or *false*, *yes* or *no*, *on* or *off*.

Sizes
	A whole number of bytes, or a whole number with the unit *K*, *M*, *G* or
	*T* (powers of 1024): "64M". "64MB" and "64 MiB" mean the same.

Durations
	A whole number with the unit *ms*, *s*, *m*, *h* or *d*: "30s". The unit may
	be a word, as in "30 minutes", and 0 needs none.

Networks
	An address, a network such as "192.0.2.0/24", or *samenet*: the subnets
	that the node's interfaces have when it reads the setting, without its default
	gateways and without fe80::/10. That is meant for the private network of
	containers, whose gateway is the host.

_@include "file"_ reads another file. An included file must use the strict syntax
of libconfig: sections in braces and strings in quotes.

# ENVIRONMENT

A variable overrides the file. Its name is *MURDER_CONF\_* and the setting in
capitals, with an underscore for each dot:

```
MURDER_CONF_MESSAGE_MAX=100M
MURDER_CONF_LISTEN_IMAPS=10.0.0.11:993,10.0.0.11:10993 proxy_protocol
```

The value is literal text. White space and one pair of quotes around it, or around
an item of a list, are dropped. A list is split at commas, unless it
is written in brackets as in the file; *[]* is the empty list. An empty variable
is ignored, and an unknown one with that prefix is an error. *murderctl*(8) reads
the variables too.

A setting that ends in *secret_file*, *password_file* or *token_file* also takes
the secret itself, in the variable without *\_FILE*, such as
*MURDER_CONF_SQL_PASSWORD*. Quotes are then part of the secret. That needs _/proc_.

# RELOADING

*murderctl reload* and SIGHUP apply a changed file to the running node. No
connection is closed. Connections that are open keep their old timeouts, login
settings and advertised message size.

These settings need a restart, and a reload names those that differ: *data*,
*admin_socket*, *user*, *confine*, *hostname*, *cluster_address*, *default_domain*,
*election_timeout*, *mail_groups*, *nginx.imap_address*, *nginx.pop3_address*,
*pam.threads*, *proxy.trusted_networks*,
*proxy.timeout*, *tls.client_ca*, the sections *bootstrap*, *listen*, *namespace* and
*threads*, the section *master* except *tls* and *imap_port*, the section
*objects* except *after*, and the section
*store* except *keep_deleted*, *keep_expunged*, *keep_removed*, *import_rate* and
*inline_max*.

If the file has an error, or a changed setting names a file that cannot be used,
no setting changes. Certificates and other files that the running settings name
are read again in any case; each one that cannot be read is reported, and
certificates then stay as they are.

With the setting *user*, that user must be able to read the configuration file,
and every file whose path is new.

# LOCAL AND CLUSTER-WIDE SETTINGS

These settings are local, and may differ between nodes:

- the sections *bootstrap*, *listen*, *proxy*, *nginx*, *mta*, *monitor*, *limits*,
  *threads* and *search*
- *tls.certificate*, *tls.key*, *tls.certificates*, *tls.client_ca*,
  *tls.acme.agree_to_terms*, *tls.acme.email* and *tls.acme.ca*
- *data*, *admin_socket*, *admin_page*, *user*, *confine*, *hostname*, *cluster_address*, *log_level*,
  *log_mail_changes*, *log_history*, *local_settings*, *election_timeout*, *mail_groups*,
  *migrate.old_server*,
  *idle_timeout*, *idle_notify*, *jmap.url* and *autoconfig.servers*
- *store.map_size*, *store.wal_segment*, *store.wal_keep*, *store.inline_max*,
  *store.fill_limit*, *store.space_min*, *store.bodies*, *store.scrub* and
  *store.import_rate*
- *login.plain_without_tls*, *login.plain_networks*, *login.mechanisms*,
  *login.imap_mechanisms*, *login.pop3_mechanisms*, *login.sieve_mechanisms*,
  *login.auth_mechanisms*, *login.timeout*, *login.delay*, *login.remember*,
  *login.failures_per_connection*, *login.failures_per_user* and
  *login.failures_per_address*
- *objects.credentials_file*, *objects.key_file*, *objects.ca_file* and
  *objects.cache*
- *backup.credentials_file* and *backup.ca_file*
- files with secrets: *ldap.bind_password_file*, *sql.password_file*,
  *http_lookup.token_file*, *oauth.client_secret_file*, *rspamd.password_file*,
  *smtp.password_file* and *master.password_file*
- connections to other servers: *ldap.tls*, *ldap.ca*, *ldap.timeout*,
  *sql.user*, *sql.tls*,
  *sql.ca*, *sql.timeout*, *http_lookup.ca*, *http_lookup.timeout*,
  *sources.cache*, *pam.config_dir*, *pam.threads*, *oauth.ca*, *oauth.timeout*,
  *oauth.keys_refresh*, *oauth.allow_http*, *events.ca*, *events.timeout*,
  *jmap.push_ca_file*, *smtp.user*, *smtp.tls*, *smtp.ca*, *master.user* and
  *master.tls*

These may differ too, but must be set on all nodes that use them or on none:
_ldap.referral_servers_, _ldap.bind_dn_, _pam.service_,
_oauth.keys_file_, _oauth.keys_url_, _oauth.introspection_url_, _oauth.userinfo_url_,
_oauth.client_id_, _kerberos.keytab_, _account.password_url_, _rspamd.url_
and _master.address_.
So may the URLs and secrets of _events.endpoints_. See also _local_addresses_.

Every other setting is cluster-wide: it must be the same on all nodes that use it.
*murderctl status* reports a difference that lasts 30 seconds,
and a setting destroys or bounces mail only as far as a majority of those nodes
supports it. See _docs/configuration.md_.

# DIFFERENCES BETWEEN NODES

Values are compared, not spellings. Of the site's Sieve scripts, *quota.warning_file*,
*backup.key_file* and *kerberos.map_file* the content counts, and of a passwd-file the
users' names. Other secrets, the rows of SQLite databases and the files of
*sieve.user_before* and *sieve.user_after* are not compared.

A node that is not with the majority behaves as follows:

- It uses the majority's value instead of other rules of expiry; a shorter
  *store.keep_expunged*, *store.keep_removed*, *store.keep_deleted*, *backup.keep*,
  *smtp.queue_lifetime* or *events.queue_lifetime*; a smaller *message_max*,
  *jmap.upload_quota*, *sieve.max_redirects* or *events.queue_max*; a longer
  *lmtp.duplicate_window*; *lmtp.bounce_over_quota*, *acl.inherit_from_inbox* or
  *acl.share_across_domains* on; and *sieve.restrict_from* off.
- With other domains, detail separator, names of shared folders or account sources, it
  defers mail for unknown or disabled recipients, and mail that might be another
  user's, as for a catch-all. It takes no quotas from its source.
- With another *quota.policy_reply*, it answers 452.
- With other site scripts or spam settings, their _reject_ becomes 451. What they
  discard, only redirect, or file as junk or trash is stored as if they had not.
- It ignores names in *default_folders* and *special_use* that the majority lacks.
- With another *smtp.relay*, it gives up no outgoing mail.

If a majority shares another value, the node also leaves work to the others. In a
pair, that applies to the server whose file has changed, while the other one runs
and until a further restart.

- With other account sources or LDAP settings, a first login or delivery, or a login
  that would change a user's groups, may get a temporary error. Its own source still
  decides the logins of existing accounts.
- If it lacks one of the majority's site or global scripts, it answers all deliveries
  to users with 451. With further site scripts, it does so if they redirect, notify,
  edit a header, set \\Deleted or file into a folder of others. With other global
  scripts or spam settings, that holds for every script.
- With another *smtp.relay*, the queues of the groups that it leads wait.
- With another *tls.acme.directory* or *tls.acme.names*, it orders no certificate.

# GENERAL

*data*
	Absolute path of the data directory. Default: "/var/lib/murder".

*admin_socket*
	Absolute path of the Unix socket for *murderctl*(8). Default:
	_admin.sock_ in the data directory.

*user*
	The user that *murderd* becomes after it has bound its sockets, if it is
	started as root; see PRIVILEGES in *murderd*(8). Default: the option
	*--user*, or else none.

*confine*
	Whether *murderd* limits its own writes and system calls; see CONFINEMENT in
	*murderd*(8). Default: true.

*hostname*
	The name used in greetings and Received fields. Default: the host name
	of the machine.

*local_addresses*
	Whether *ldap.servers*, *sql.servers*, *smtp.relay*, *sieve.user_before*,
	*sieve.user_after*, the path of an SQLite
	database and the hosts in the URLs of *http_lookup* may differ between nodes. If
	they may, one node's wrong server can bounce mail. Default: false.

*local_settings*
	Up to 8 cluster-wide settings or sections that differ between nodes on purpose,
	such as "message_max". Nodes that list a setting count as agreeing on it, and
	as differing from those that do not, so use the same list on all nodes. A
	majority still decides when mail expires, and how long it is kept or queued.
	Default: none.

*log_level*
	The least severe level that is logged: "error", "warn", "info" or
	"debug". Default: "info".

*log_mail_changes*
	Log each expunge and move of a client. Those of *murderctl* and of expiry are
	always logged. If it is off, kept messages do not name the client that has
	expunged them either. Default: true.

*log_history*
	How long this node keeps deliveries, logins and changes for *murderctl log
	search*, whatever *log_level* is. "0s" keeps nothing, and deletes what was
	kept. See HISTORY in *murderd*(8). Default: "30d".

# LISTENERS

Each listener setting takes one address or a list of at most 16. An address is
"host:port", "[address]:port" for IPv6, "\*:port" for all interfaces, or
"unix:/path". Except in *listen.cluster*, it may be followed by options, as in
"10.0.0.11:10143 proxy_protocol":

Option *proxy_protocol*
	Each connection must come from *proxy.trusted_networks* and begin with a
	PROXY protocol header, version 1 or 2. On a Unix socket the file's mode
	decides who may connect. The client counts as encrypted if the header says
	that it uses TLS, and never as local. With a header that names no client
	(LOCAL or UNKNOWN), the client is unknown; see *PROXIES*. If a version 2
	header names a client and has a CRC32C checksum, that must be right.

Option *tls_offloaded*
	With *proxy_protocol*: the proxy requires TLS of all its clients, although
	its header does not say so. Passwords are allowed, and STARTTLS is not
	offered.

Option *tls*
	Only in *listen.monitor*, *listen.auth*, *listen.socketmap* and
	*listen.policy*: connections begin with TLS, with the certificate of IMAP.

Options *owner=*_user_, *group=*_group_, *mode=*_octal_
	The file of a Unix socket, as in "unix:/run/murder/lmtp group=postfix
	mode=0660". Users and groups are names or numbers. Another owner needs a
	start as root. Default: the user and group of *murderd*, and mode 0660.

A service without an address is disabled. If none of *listen.imap*,
*listen.imaps*, *listen.lmtp* and *listen.mupdate* has one, they listen on "\*:143",
"\*:993", "127.0.0.1:24" and "\*:3905", even if other services are set.

*listen.imap*
	IMAP with STARTTLS. The standard port is 143.

*listen.imaps*
	IMAP with implicit TLS. The standard port is 993.

*listen.davs*
	CalDAV and CardDAV over HTTPS, with the certificate of IMAP. The standard
	port is 443. It also serves the account page (*account.page*) and the settings
	for clients (*autoconfig.servers*). Default: none.

*listen.dav*
	The same over plain HTTP, for a proxy that terminates TLS. Logins
	are accepted if a proxy in *proxy.trusted_networks* or on a Unix socket
	sends *X-Forwarded-Proto: https*, if the address has the option
	*tls_offloaded*, from a client on this machine that is no proxy, or with
	*login.plain_without_tls* or *login.plain_networks*. For the client's address,
	see *PROXIES*. Default: none.

*listen.jmaps*
	JMAP over TLS. An address that is written the same in *listen.davs* serves
	both, and needs the same options in each. Default: none.

*listen.jmap*
	JMAP over plain HTTP, with the rules of *listen.dav*, whose address it may
	share in the same way. Default: none.

*listen.pop3*
	POP3 with STLS. The standard port is 110. Default: none.

*listen.pop3s*
	POP3 with implicit TLS. The standard port is 995. Default: none.

*listen.sieve*
	ManageSieve with STARTTLS. The standard port is 4190. Default: none.

*listen.lmtp*
	LMTP, for delivery from the MTA. The usual port is 24. A client that is not in
	*mta.trusted_networks* must log in as a proxy or an administrator. Otherwise
	its mail is deferred, and *murderctl status* names its address.

*listen.mupdate*
	MUPDATE with STARTTLS, for Cyrus frontends and backends that use this
	cluster as their master. The standard port is 3905.

*listen.auth*
	Dovecot's authentication protocol, with which Postfix or Exim checks SMTP
	AUTH. Default: none.

*listen.socketmap*
	Postfix's socketmap protocol, with the maps *recipients*, *senders*,
	*aliases*, *domains*, *own*, *folders* and *dkim*. The last has private keys,
	and is answered only on a Unix socket without a PROXY header. Default: none.

*listen.policy*
	Postfix's policy protocol, which refuses mail for full mailboxes at RCPT. It also
	ends the SMTP sessions of locked users, and enforces the sending limit.
	Default: none.

*mta.trusted_networks*
	The addresses or networks of the MTAs, which may use *listen.lmtp*,
	*listen.auth*, *listen.policy* and *listen.socketmap* over TCP without a login.
	Such a client can deliver unfiltered mail, list users, and try passwords under
	any address that it names. Default: loopback only; a list replaces that.
	*murderd --check* fails if *listen.lmtp* is open to other machines, also through
	a proxy, and no network is named.

*listen.acme*
	HTTP, only for the challenges of *tls.acme.directory*. The authority connects to
	port 80. *listen.dav* and *listen.davs* answer them too. Default: none.

*listen.api*
	The REST API over HTTP; see *api-token* in *murderctl*(8).
	Without TLS, tokens are accepted only where *listen.monitor* would accept a
	password: by default, from this machine. Default: none.

*listen.apis*
	The REST API over HTTPS, with the certificate of IMAP. Default: none.

*listen.monitor*
	HTTP, for the status page, metrics, health checks and NGINX; see HTTP in
	*murderd*(8). With the option *tls*, as in "\*:8443 tls", an address serves
	HTTPS with the certificate of IMAP. Keep other addresses private. Default:
	none.

*listen.cluster*
	Connections from the other nodes, over TLS. Unix sockets are not allowed.
	The usual port is 2005. Nodes authenticate each other by key, but restrict
	the port with a firewall so that other hosts cannot cause load. Default:
	none, which suits a single node.

*cluster_address*
	The "host:port" that the other nodes use to reach this node. Default:
	*hostname* with the port of the first *listen.cluster* address, or with
	port 2005.

*election_timeout*
	How long a replica waits for a silent leader before it starts an election.
	Each wait is random, up to twice this value. Between distant sites, set about
	ten times the round-trip time on every node. A node with more than 50 groups
	uses at least 1s. Above 1s, clients may get temporary errors while a failed
	leader is replaced. Range: 300ms to 10s. Default: 300ms.

# BOOTSTRAP

With this section, a node that has an empty data directory creates or joins its
cluster by itself, and *murderctl init* is refused. If it was a member before, it
replaces that member, unless mail would be lost.

*bootstrap.members*
	Up to 8 addresses, as "host:port". Use the same list, in the same order, on
	all nodes. The first node creates the cluster once every listed node runs and
	none is in a cluster. A node that is not listed joins once two listed nodes
	are members. Default: none.

	With this setting, *listen.cluster* defaults to all addresses, on the port of
	*cluster_address* or else of the first member. *cluster_address* defaults to
	the listed address whose host is *hostname* or begins with it and a dot, or
	else to the one at which the node reached itself when it joined. Set both before
	you remove this section from a member.

*bootstrap.secret_file*
	A file with the same secret on all nodes: at least 32 random characters, such
	as the output of *openssl rand -hex 32*. White space and a byte order
	mark are ignored. The file is read at each use. A member runs without it, but
	then admits no node. Anyone with the secret can join the cluster. Required with
	*bootstrap.members*.

*bootstrap.create*
	Whether this node may create a cluster. If it is false, nodes that all start
	without their data wait, instead of forming an empty cluster. Set it so once
	the cluster exists, if the users come from an account source: an empty cluster
	would take their mail, and refuse that of your aliases. Default: true.

*bootstrap.name*
	The name with which this node joins. It replaces a silent member of that name;
	without this setting, one at its address. Default: the first label of the host
	in its address, like n1. For an IP address, or a label that another listed host
	has too, the whole address, like 192-0-2-1.

*bootstrap.roles*
	The roles with which it joins: a list of "master", "frontend" and "backend", or
	"witness" alone. The first listed node needs master and backend. Default: the
	roles that it last had as a member, or else all three.

*bootstrap.zone*
	The zone with which it joins. Default: the zone that it last had, or none.

The last three have no effect on a member; use *murderctl node set*.

# AUTOMATIC CLIENT SETUP

*autoconfig.servers*
	The servers that *listen.dav* and *listen.davs* name to Thunderbird, Outlook and
	Apple's devices: up to 8 URLs such as "imaps://mail.example.org", the preferred
	ones first. A port is optional. The schemes are _imaps_, _imap_, _pop3s_,
	_pop3_, _submissions_, _submission_, _sieve_ and _https_. IMAP and submission
	are required. Default: none, which turns this off.

	Entries such as "smtp://mx1.example.org" name the hosts that receive and send
	the site's mail. Clients do not see them. With one, every hosted domain gets a
	DKIM key, and *murderctl dns* prints the records for mail.

*autoconfig.name*
	The provider's name, which clients show. Default: the domain of the address.

*autoconfig.login*
	What clients log in with: "address" or "local_part". Default: "address".

# MONITORING

*monitor.metrics_networks*
	The addresses or networks that may read */metrics* without a login:
	\["10.0.0.5"]. Default: none.

*monitor.always_login*
	Clients on this machine must log in too. Set it if other people can use
	the machine, or if a reverse proxy or a TCP forwarder on it does not name
	its clients. Default: false.

*monitor.probe_interval*
	How often the node tries the outside services that it uses, so that
	*murderctl status* reports those that fail: account sources, OAuth, Kerberos, the
	SMTP relay, foreign backends and the MUPDATE master. Range: "0s" (never) to "1d".
	Default: "15s".

*monitor.checks*
	A file in which another program reports on this machine, of at most 32 lines
	and 8 KiB: _NAME_ *OK*|*WARNING*|*CRITICAL* _TEXT_ [| _key_=_number_ ...].
	Names and keys have up to 32 letters, digits, "-", "\_" and ".". The numbers
	follow the last "|". The node reads the file every second. It is a critical
	trouble if the file is empty, malformed, older than 60 seconds, or missing
	later than 10 seconds after the start. Default: none.

# PROXIES

If a proxy names no valid address, its client is _unknown_. Such a client is in
no network, and all of them share the limits and the throttle of one address.
Only *mta.trusted_networks* then goes by the proxy's address, for health checks.
Account sources and foreign backends get 0.0.0.0 as its address.

*proxy.trusted_networks*
	The addresses or networks that may connect to listeners with
	*proxy_protocol*: ["10.0.0.1", "2001:db8::/64"]. List every proxy of a
	chain, and no clients. The client of an HTTP request is the last address
	in X-Forwarded-For that is not in this list. X-Forwarded-Proto is believed
	from the same proxies, but by *listen.monitor* and *listen.api* only from a
	loopback address. Forwarded and X-Real-IP are not read. Default: none.

*proxy.timeout*
	How long a proxy may take to send its header. Range: "1s" to "1m". Default:
	"5s".

*proxy.id_networks*
	The IMAP proxies that may name their client in an ID command before the
	login, with the fields _x-originating-ip_ and _x-originating-port_. Default:
	none.

*nginx.secret_file*
	Absolute path of a file whose first line is a secret of at least 16
	characters. Requests for _/nginx/auth_ must have it in the field X-Auth-Key.
	SIGHUP reloads it. Default: none; all such requests are refused.

*nginx.imap_address*
	The IP address and port at which NGINX reaches IMAP on this node. Default:
	the first address in *listen.imap* that is numeric and has *tls_offloaded*.
	A node without such an address is never named to NGINX.

*nginx.pop3_address*
	The same for POP3 and *listen.pop3*.

# TLS

A reload reads the certificates and keys again. If one of them cannot be used,
all certificates stay as they were. Setting *tls.client_ca* needs a restart.

A node that sets neither *tls.certificate* nor *tls.certificates* serves the
cluster's certificate, if there is one; see *certificate install* in
*murderctl*(8).

*tls.certificate*
	Certificate chain in PEM format. Default: _tls/cert.pem_ in the data
	directory. If that file is missing, the first start creates a self-signed
	certificate.

*tls.key*
	Private key in PEM format. Default: _tls/key.pem_ in the data directory.

*tls.certificates*
	Up to 31 more certificates, for other host names or other kinds of key. If
	*tls.certificate* and *tls.key* are not set, the first one takes their place.

```
tls.certificates = (
    { certificate = "/etc/murder/net.pem"; key = "/etc/murder/net.key"; },
    { certificate = "/etc/murder/rsa.pem"; key = "/etc/murder/rsa.key"; }
);
```

	A client that sends a host name (SNI) gets a certificate with that name, or
	else one with a wildcard for it. Other clients get *tls.certificate*, or one
	with the same first name. If there are both an RSA and an ECDSA certificate,
	the client gets a kind that it supports.

*tls.client_ca*
	Absolute path of a PEM file with CA certificates. A MUPDATE client whose
	certificate is signed by one of these CAs can log in with SASL EXTERNAL
	instead of a password. Its user name is the common name of the certificate.
	Default: none; client certificates are not requested.

*tls.acme.directory*
	The HTTPS URL of an ACME authority's directory (RFC 8555). The cluster then gets
	and renews its certificate by itself, with HTTP-01 on *listen.acme*. Set it on
	all nodes but witnesses: the directory's leader orders.
	See _docs/certificates.md_. Default: none.

*tls.acme.names*
	Up to 32 host names for the certificate, in ASCII and without wildcards.

*tls.acme.agree_to_terms*
	Must be true: you accept the authority's terms of service. Default: false.

*tls.acme.email*
	An address at which the authority can reach you. Default: none.

*tls.acme.ca*
	Absolute path of a PEM file with the CAs of the authority's own HTTPS server.
	Default: the system's.

# LOGINS

See LOGINS in *murderd*(8) for how failed logins are throttled.

*login.plain_without_tls*
	Allow passwords on connections without TLS. A Unix socket needs neither TLS
	nor this setting; IMAP over loopback does need one of them. Default: false.

*login.plain_networks*
	Allow that only from these addresses or networks, such as a webmail host:
	for example ["127.0.0.1", "192.0.2.0/24"]. Behind the PROXY protocol, NGINX or a trusted
	HTTP proxy, the client's address counts. Default: none.

*login.mechanisms*
	The only SASL mechanisms that IMAP, POP3, ManageSieve and *listen.auth* offer
	and accept: a list of "PLAIN", "LOGIN", "SCRAM-SHA-256", "SCRAM-SHA-256-PLUS",
	"OAUTHBEARER", "XOAUTH2" and "GSSAPI". The last three also need the settings
	of OAUTH or KERBEROS, and
	SCRAM may need *login.always_scram*. A list with neither PLAIN nor LOGIN also
	disables the commands LOGIN and USER. HTTP, LMTP and MUPDATE are not affected.
	Default: an empty list, which allows all.

*login.imap_mechanisms*
	Replaces *login.mechanisms* for IMAP.

*login.pop3_mechanisms*
	The same for POP3.

*login.sieve_mechanisms*
	The same for ManageSieve.

*login.auth_mechanisms*
	The same for *listen.auth*, and so for the MTA's SMTP AUTH.

*login.timeout*
	How long a client may take to log in. Range: "1s" to "1d". Default: "1m".

*login.delay*
	Delay before the reply to a wrong password. Range: "0s" to "1m". Default:
	"2s".

*login.remember*
	How long a verified password is cached, so that it need not be hashed
	again. A cache entry is useless outside the process. Range: "0s" (no
	cache) to "1h". Default: "10m".

*login.failures_per_connection*
	Failed logins after which the connection is closed. Range: 0 (no limit)
	to 1000. Default: 4.

*login.failures_per_user*
	Failed logins for one user from one address after which further attempts
	are throttled. Range: 0 (no limit) to 100000. Default: 10.

*login.failures_per_address*
	Failed logins for all users from one address after which further attempts
	are throttled. Range: 0 (no limit) to 100000. Default: 30.

*login.learn*
	If true, a password that a foreign backend accepts is stored as SCRAM keys,
	in place of the user's previous ones. An unknown user is added as a user of
	that backend. The password then still works after the user's migration.
	Default: false.

*login.confirm_learned*
	A learned password may have been reset on the backend. With "try", the
	backend judges a migrated user's logins until it has accepted one. The learned
	password counts if the backend is down or removed, if the whole account is
	disabled there, and for SCRAM. With "always" it does not count in these cases,
	neither before nor after the migration. "until_removed" is the same, but it
	counts once the backend is removed. With "never", the backend has no say
	after the migration, and its refusals since then are ignored.
	Default: "auto", which means "until_removed", but "try" if SCRAM is advertised
	beside backends.

*login.scram_with_backends*
	If false, IMAP does not advertise SCRAM while any foreign backend is
	recorded, because SCRAM fails for a user without stored keys. It is accepted
	either way. Default: false.

*login.always_scram*
	Advertise SCRAM in every case. If false, it is also hidden while an account
	source is configured, and once a password hash has been imported. Default: false.

*login.stale_max*
	How long a node serves users after it has last reached a majority of the
	directory's voters. Range: "0s" (no limit) to "30d". Default: "15m".

	Such a node does not learn of *murderctl user passwd* and *user remove*. It
	keeps accepting old passwords and removed users, so that mail stays readable
	during an outage. When the limit expires, it closes the connections of all
	users and refuses logins with UNAVAILABLE until it reaches a majority again.

	The time runs on across a restart, and a reboot ends it. An election takes a
	few seconds, so use "30s" or more.

# LDAP

LDAP checks the passwords of users who have none in the cluster, and is asked about
unknown recipients. The account is created at the first login or delivery. Use the
same settings on all nodes.

*ldap.servers*
	Up to 8 URLs, each _ldap://host[:port]_, _ldaps://host[:port]_ or
	_ldapi:///_. A node asks them in this order, and puts one that has failed
	last. Default: none, which turns LDAP off.

*ldap.preset*
	Defaults for a kind of directory. A setting in the file wins. Every preset turns
	on *ldap.addresses_first* and *ldap.nested_groups*. Default: none.

	"active-directory": users are persons of the class user, found by
	sAMAccountName, userPrincipalName or mail, and named by sAMAccountName.
	Addresses are in mail and proxyAddresses. Groups have the class group, and are
	listed in memberOf.

	"openldap": users have the class inetOrgPerson, are found by uid or mail, and
	named by uid. Addresses are in mail and mailAlternateAddress. Groups have the
	class groupOfNames, groupOfUniqueNames or posixGroup.

	"389ds": the same, also for the class nsPerson. *ldap.group_base* is _ou=groups_
	below the _dc=_ part of *ldap.base*.

	"freeipa": users as for "openldap". Groups have the class ipaUserGroup, and are
	listed in memberOf. *ldap.group_base* is _cn=groups,cn=accounts_ below the _dc=_
	part of *ldap.base*.

*ldap.tls*
	Require STARTTLS on _ldap://_ connections. If false, passwords travel in the
	clear. Default: true.

*ldap.ca*
	A PEM file of the authorities that may sign the servers' certificates. The
	certificate and its host name are always verified. Default: *TLS_CACERT* of
	*ldap.conf*(5), or else the system's.

*ldap.bind_dn*
	The account for searches. Default: none; searches are anonymous.

*ldap.bind_password_file*
	A file whose first line is that account's password. It is read at each bind.

*ldap.base*
	The entry below which users are searched. Required.

*ldap.filter*
	Finds a user's entry. *%u* is the name, *%n* its part before the @, *%d* its
	domain, and *%%* a percent sign. The values are escaped. A name is tried with
	and without *default_domain*. Default: "(uid=%u)".

*ldap.name_attribute*
	The attribute whose first value names the account. If it is _uid_ or
	_sAMAccountName_, two entries with the same name get no login, and their mail is
	deferred. Default: "uid".

*ldap.alias_attributes*
	Up to 8 attributes with full addresses at which a user gets mail, such as
	"mail". The entry must also match *ldap.filter*, with any name, or
	*ldap.group_filter*. In "proxyAddresses", the values with _smtp:_ count.
	Default: none.

*ldap.addresses_first*
	An address in *ldap.alias_attributes* wins over the name of another user in
	every domain. If false, the
	name wins in *default_domain*; without that, in the first of *lmtp.domains*;
	without those, in every domain. Default: false.

*ldap.quota_attribute*
	The attribute with the user's quota, in bytes or as a size like 5G. A user
	without it gets the default quota. Default: none; *murderctl* sets quotas.

*ldap.group_attribute*
	The attribute with the user's groups for ACLs, such as "memberOf". Of a DN the
	first value counts: _cn=staff,ou=groups_ is _group:staff_. For a user of
	a domain from *murderctl domain add*, other than the default domain, it is
	_group:staff@domain_. Default: none.

*ldap.group_filter*
	Which entries are groups, such as "(objectClass=group)". Mail to a group's
	address reaches the users in its member, uniqueMember and memberUid attributes.
	Default: none; only groups that match *ldap.filter* get mail.

*ldap.group_base*
	Only groups below this entry count. With *ldap.group_filter* and without
	*ldap.group_attribute*, a user's groups are searched here, by member,
	uniqueMember, memberUid and gidNumber. Default: none; the addresses of groups
	are searched in *ldap.base*.

*ldap.nested_groups*
	In ACLs, a user is also in the groups of the user's groups, and in the primary
	group of Active Directory. A login then takes one search for each group.
	Default: false.

*ldap.group_refresh*
	How often a node reads the groups of each user who has a session there.
	Range: "1s" to "30d". Default: "5m".

*ldap.group_stale_max*
	A session is closed if its user's groups could not be read for this long,
	unless the user has a password in the cluster. Range: "0s" (no limit) to "30d".
	Default: "1h".

*ldap.referral_servers*
	Up to 8 URLs of servers that have further groups or members. A referral to the
	same host name leads to that URL, with *ldap.bind_dn* and the same TLS settings.
	Default: none.

*ldap.ignore_referrals*
	Leave out the groups and members behind any other referral, instead of failing
	the lookup. ACL entries that deny rights to such groups then have no effect.
	Default: false.

*ldap.timeout*
	How long to wait for each answer of a server. Range: "100ms" to "1m". Default:
	"5s".

# SQL, PASSWD-FILE AND HTTP

These account sources are asked in this order, after LDAP and before PAM, about users
who have no password in the cluster. _docs/account-sources.md_ lists the variables and
fields, which are those of Dovecot.

*sql.driver*
	"sqlite", "mysql" (or "mariadb"), or "pgsql" (or "postgresql"). Default: none,
	which turns SQL off.

*sql.servers*
	Up to 8 servers with the same data, each "host", "host:port" or the path of a
	socket. The first that works is used. For MySQL, "localhost" without a
	port is the default socket. Required, except with SQLite.

*sql.database*
	The name of the database, or the absolute path of the SQLite file.

*sql.user*
	The node's login at the database. Default: murderd's user.

*sql.password_file*
	Its first line is the password, which is read for each new connection. Default:
	none.

*sql.tls*
	Require TLS with a valid certificate. Sockets are exempt, and so is the loopback
	unless *sql.ca* is set. Default: true.

*sql.ca*
	A PEM file with the authorities to trust. Default: those of the system.

*sql.password_query*
	Returns one row with the column _password_ for a login. Default: none; another
	source checks passwords.

*sql.user_query*
	Returns a row for a user who has a mailbox, with the quota. Default: none;
	deliveries run *sql.password_query*.

*sql.identity_query*
	Returns the column _account_id_ for a user, also for an inactive one whom the
	other queries do not find. It binds an account that has mail, as after a
	migration, so that the same person gets that mail when reactivated. It also
	tells an inactive user from a deleted or renamed one. It admits no login and
	no delivery. Default: none.

*sql.iterate_query*
	Lists all users, also inactive ones, in the column _user_, or _username_ and
	_domain_. It lets the cluster follow renames, and *murderctl source users* work.
	Default: none.

*sql.scheme*
	The scheme of a hash without "{SCHEME}". Default: "CRYPT".

*sql.timeout*
	How long to wait for each answer of a server. MySQL rounds it up to seconds.
	Range: "100ms" to "1m". Default: "5s".

*passwd_file.path*
	A passwd-file of Dovecot. It is read again when it changes. Default: none.

*passwd_file.scheme*
	As *sql.scheme*.

*http_lookup.password_url*
	Up to 8 URLs, tried in turn, that check a password sent by POST. They need
	https://, except on the loopback. Default: none.

*http_lookup.user_url*
	Up to 8 URLs with %u or %n, tried in turn, that return a user as JSON. Default:
	none.

*http_lookup.token_file*
	Its first line is sent with each request as a Bearer token. Default: none.

*http_lookup.ca*
	A PEM file with the authorities to trust. Default: those of the system.

*http_lookup.scheme*
	As *sql.scheme*.

*http_lookup.timeout*
	As *sql.timeout*.

*sources.cache*
	How long a recipient that SQL or HTTP has found is remembered. Logins and unknown
	names are never cached. Range: "0s" to "1h". Default: "5s".

*sources.check_identity*
	Refuse logins to an account if its source shows another id than at first; see
	*user set --reset-identity* in *murderctl*(8). Default: true.

*sources.recheck*
	How often the users of open sessions are looked up again, in any source. A session
	ends if its user is disabled or gone, or has another hash. Range: "0s" (never) to
	"30d". Default: "1m".

*sources.follow*
	Rename an account when its source has renamed the user, or hold it if that is
	in doubt. Hide the shares of accounts that are gone or held. Default: true, but
	off if the cluster was created before this feature; see _docs/upgrading.md_.

*sources.retire_after*
	Remove an account whose user has been in no source for this long. With SQL it
	needs *sql.iterate_query*, and if that has a WHERE clause, *sql.identity_query*.
	It does not work with
	*http_lookup.user_url* or PAM, and implies *sources.follow*. From "0s" (never) to "3650d". Default: "0s".

# PAM

PAM checks the passwords of users who have none in the cluster and are in no other
source.

*pam.service*
	The service whose _auth_ and _account_ stacks run. Default: none, which turns
	PAM off.

*pam.config_dir*
	The directory of the service's file. Default: PAM's own, _/etc/pam.d_.

*pam.first_uid*
	System users with a lower UID, and UID 65534, neither log in nor get mail.
	Default: 1000.

*pam.threads*
	How many logins PAM checks at once, each in a process of its own.
	Range: 1 to 64. Default: 1.

# OAUTH

OAUTHBEARER and XOAUTH2 are accepted if *oauth.issuer*, *oauth.introspection_url*
or *oauth.userinfo_url* is set. See _docs/single-sign-on.md_.

*oauth.issuer*
	The exact value of the claim _iss_. The URLs that are not set below are found
	by OpenID discovery at this URL. Default: none.

*oauth.audience*
	Up to 8 values, of which the claim _aud_ must have one. Required.

*oauth.keys_url*
	The provider's public keys, as a JWK set, for JWTs that are signed with RSA or
	ECDSA. Default: by discovery, unless introspection is on.

*oauth.keys_file*
	The same in a file, which is read at each login. Default: none.

*oauth.keys_refresh*
	The age at which keys are downloaded again. An unknown key or a reload causes
	that earlier. Range: "1s" to "12h". Default: "15m".

*oauth.introspection_url*
	Check tokens at this endpoint (RFC 7662). If keys are set too, it is used only
	for tokens that are not JWTs. Default: by discovery if *oauth.client_id* is
	set.

*oauth.client_id*
	Murder's name at the provider. It turns on introspection. Default: none.

*oauth.client_secret_file*
	A file whose first line is the client's secret, for HTTP Basic
	authentication. It is read at each login. Default: none.

*oauth.userinfo_url*
	Accept every token that this UserInfo endpoint accepts, whichever application
	it was issued for. Confirm that by setting *oauth.audience* to "\*". It
	excludes the other settings above and *oauth.scope*. Default: none.

*oauth.ca*
	A PEM file with the CAs of the provider. Default: those of the system.

*oauth.allow_http*
	Allow URLs without TLS to hosts other than the loopback. Default: false.

*oauth.timeout*
	Time limit for each request to the provider. Range: "100ms" to "1m". Default:
	"5s".

*oauth.require*
	Up to 8 texts such as "groups=mail". Each claim must have that value, or be a
	list that includes it. A dot leads into a nested claim, as in
	"realm_access.roles=mail"; a claim whose own name has the dots takes precedence.
	Default: none.

*oauth.user_claim*
	The claim with the user's name, which may be nested as in *oauth.require*. Users
	must not be able to choose its value. With "email", also a nested one, a token
	whose _email_verified_ is false is refused. Default: "email".

*oauth.scope*
	A scope that the claim _scope_ or _scp_ must have. Default: none.

# KERBEROS

GSSAPI is offered, without a security layer, where a password would be accepted.
See _docs/single-sign-on.md_.

*kerberos.keytab*
	The keys of the services _imap_, _pop_, _sieve_, _mupdate_ and _smtp_, for any
	host names. Each protocol uses only the keys of its own service. Services that
	share a key, as those of one account in Active Directory do, accept each other's
	tickets. It is read at each login. Default: none, which turns Kerberos off.

*kerberos.realm*
	The realm in which _jane@REALM_ is the user _jane_. Default: _default_realm_
	of _/etc/krb5.conf_.

*kerberos.domain_realms*
	Up to 8 realms in which _jane@REALM_ is the user _jane@realm_. This takes
	precedence over *kerberos.realm*. Default: none.

*kerberos.map_file*
	Lines with a principal and the user whose account it opens; # starts a
	comment. It is read at each login, and takes precedence over the realms.
	Default: none.

# SESSIONS

*message_max*
	Maximum size of a message, for IMAP, JMAP, LMTP, imports and migrations.
	Range: "1K" to "1G". Default: "64M".

*idle_timeout*
	Inactivity after which a client is disconnected. Range: "1s" to "7d".
	Default: "30m", the minimum that RFC 9051 allows.

*idle_notify*
	Interval at which a client in IDLE gets an untagged OK, so that NAT devices
	and proxies keep the connection open. Range: "0s" (never) to "1h". Default:
	"2m".

	Every TCP connection also gets keepalive probes after three minutes without
	traffic.

*admin_page*
	Let administrators log in to the REST API with their passwords, and serve their
	page at _/admin_ on *listen.api* and *listen.apis*. *account.session_lifetime*,
	*account.ldap* and *account.pam_service* apply to these logins too. Default: true,
	but off if the cluster was created before this feature; see
	_docs/upgrading.md_.

*account.page*
	Serve the account page at _/account_ on *listen.dav* and *listen.davs*. Users
	manage their passwords, vacation reply and deleted mail there. Default: false.

*account.password_min*
	The fewest characters of a password that is set on that page. Range: 1 to 128.
	Default: 10.

*account.password_url*
	The page links to this URL for users whose password an outside source checks.
	Default: none.

*account.ldap*
	Let users of LDAP sign in to the page. Set it only if the LDAP server accepts no
	application passwords. Default: false.

*account.pam_service*
	The PAM service for the account page and the status page. It must accept no
	application passwords. Default: none; users of PAM cannot use the account page.

*account.session_lifetime*
	The page signs a user out this long after the sign-in. Range: "1s" to "1d".
	Default: "30m".

*pop3.mark_seen*
	At the QUIT of a POP3 session, set \\Seen on the messages that it has
	retrieved, as Dovecot does. With false they stay unread in IMAP, as in
	Cyrus. Default: false.

*stale_sharing*
	Allow users to open mailboxes that they do not own while the node has no
	majority. In that state the node serves its local mail read-only. It cannot
	know whether a right has been revoked, so by default it admits only the
	owner. With true it applies the last ACL it knows. Default: false.

# DELIVERY

*lmtp.detail_separator*
	The character between user and folder in a recipient address: one of
	*+-=#*. Default: "+".

	The whole local part is tried as a user name first, then the longest name
	that ends before a separator. The rest is one of that user's folders, named
	as clients show it: _john+Lists/Debian_, _john+v1.2_. If the folder does not
	exist, the message goes to INBOX.

*lmtp.detail*
	Where mail for _john+Lists_ goes unless a Sieve script files it. "folder":
	into the folder Lists. "inbox": into INBOX, as by default in Dovecot. "acl":
	into the folder if its ACL gives _anyone_ or _anonymous_ the right p, as in
	Cyrus. Scripts see the detail in every case. Default: "folder".

	With "folder", that right is still needed in a folder that is shared with
	others, and in or below Sent, Drafts, Outbox and Templates. These are known by
	their special use or by a usual name, such as _Sent Items_ or _Gesendet_.
	Without the right, the message goes to INBOX.

*lmtp.domains*
	The domains, besides *default_domain*, in which users without a domain in
	their name receive mail: ["example.org", "example.net"]. In other domains
	these users are unknown (550). A user such as _jane@example.com_ always
	receives the mail for that address. Default: no list; user _john_ receives
	the mail for _john@_ any domain.

	The Unicode and ASCII (_xn--_) forms of a domain are one domain.

*lmtp.duplicate_window*
	How long after a delivery an identical message counts as a retry and is not
	stored again. See DELIVERY in *murderd*(8). Range: "0s" (store every
	message) to "7d". Default: "7d".

*lmtp.bounce_over_quota*
	The reply when a message does not fit in the recipient's quota. With false
	it is 452, and the MTA tries again later. With true it is 552, and the MTA
	returns the message to its sender. Default: false.

# QUOTAS

Limits are set with *murderctl*(8).

*quota.domain_users*
	The token or administrator of a domain can add
	users and top-level shared folders until the domain has this many. Deleted
	ones count while they are kept. The token can add ten times as many members
	to aliases and groups. Range: 1 to 10000000. Default: 10000.

*quota.policy_reply*
	The SMTP reply of *listen.policy* for a full mailbox. Default: "452 4.2.2
	Mailbox is full", or with *lmtp.bounce_over_quota* "552 5.2.2 Mailbox is
	full".

*quota.warn_at*
	Up to 8 percentages of a quota at which the user gets a warning, such as
	\[ 80, 95 ]. Default: none.

*quota.warning_from*
	The sender of a warning. Default: *sieve.postmaster*.

*quota.warning_file*
	A UTF-8 file of at most 8 KiB with the subject in its first line, and then the
	text. ${user}, ${percent}, ${used} and ${limit} are replaced. Default: a text
	in English.

# EVENTS

Use the same values on all nodes. _docs/events.md_ has the format of requests.

*rspamd.url*
	rspamd's controller, as a URL or as "unix:/path". It learns the messages that
	users move into or out of Junk. Of a list of up to 8, each learns all of them;
	list them in the same order on all nodes. Default: none.

*rspamd.password_file*
	A file whose first line is the controller's password. Default: none.

*events.endpoints*
	A list of up to 8 groups, each with a *name*, a *url* and a *secret_file* for
	the signature. Its *types* may limit the events, as in [ "user.\*",
	"message.delivered" ]. Default: none.

*events.ca*
	A PEM file with the CAs of the endpoints and of rspamd. Default: those of the
	system.

*events.timeout*
	The time for one request, from 1s to 5m. Default: 30s.

*events.queue_max*
	The events that may wait for one receiver in one group, from 10 to 1000000. One
	user may have a tenth of them. Further events are dropped. Default: 100000.

*events.queue_lifetime*
	An event that cannot be sent is dropped after this time, from 1s to 30d.
	Default: 3d.

# SIEVE

See _docs/sieve.md_. Use the same values and files on all nodes.

*sieve.before*
	Scripts that run before each user's: up to 8 absolute paths. A
	directory stands for its files that end with _.sieve_, in the order of their
	names. A script that does not compile stops the start; a reload then keeps
	the old scripts. Default: none.

*sieve.after*
	The same for scripts that run after each user's. Default: none.

*sieve.user_before*
	A file for each user that runs directly before the user's script, as
	in "/var/vmail/%d/%n/before.sieve". %u is the user's name, %n its local part
	and %d its domain. If that file is missing, the name is tried in lower case,
	with and without *default_domain*. The file is read at each delivery and need not exist; if it
	cannot be read, the mail is deferred. A script from *murderctl sieve attach*
	takes its place. Default: none.

*sieve.user_after*
	The same, directly after the user's script. Default: none.

*sieve.global_directory*
	The directory in which *include :global* finds _name.sieve_. Default: none.

*sieve.max_redirects*
	The addresses to which one message may be redirected. Range: 0 (*redirect*
	is an error, and *notify* sends nothing) to 32. Default: 4.

*sieve.default_script*
	The file of a script that runs for users without an active one. Default:
	none.

*sieve.create_folders*
	With true, *fileinto* creates a missing folder of the user, as if it had
	*:create*. With false, and for public folders and those of other users, the
	message is kept instead. Default: false.

*sieve.subscribe_folders*
	Subscribe the user to folders that a script creates. Default: true.

*sieve.redirect_sender*
	The envelope sender of redirects: "sender" (the original one), "recipient"
	(the envelope recipient), "user" (the user's own address), "postmaster",
	"empty", or an address. An empty sender stays empty. For the members of aliases,
	lists and groups, "recipient" and "user" mean "postmaster". Default: "sender".

*sieve.vacation_sender*
	The same for vacation replies, without "sender". Default: "empty".

*sieve.notify_sender*
	The same for notifications, without "sender". Default: "user".

*sieve.recipient_header*
	A header field in which the MTA names the address that it has expanded, such
	as "X-Original-To". The test *envelope "to"* then sees the field's first
	address, if that has a domain. The MTA must add the field to every message, or
	a sender can. An address in the parameter ORCPT of RCPT comes before it.
	Default: none.

*sieve.restrict_from*
	Scripts send mail only in their user's name. Another From of a reply or
	notification is replaced, and a redirect whose edited header would speak for
	another person fails. Default: true.

*sieve.spam_header*
	Where *spamtest* finds the score: the name of a header field, or "Name:
	regex", whose first group is the score. A score is a number, or a row of
	equal characters that counts by its length. Default: none.

*sieve.spam_max*
	The score from which *spamtest* gives 10: a number in quotes, or a field in
	the form of *sieve.spam_header*. Default: "10".

*sieve.spam_values*
	For a field with words instead of scores: up to 8 results with their texts,
	such as [ "1=No", "10=Yes" ]. Default: none.

*sieve.virus_header*
	Like *sieve.spam_header*, for *virustest*. Default: none.

*sieve.virus_max*
	The score from which *virustest* gives 5. Default: "5".

*sieve.virus_values*
	Like *sieve.spam_values*, with results up to 5. Default: none.

*sieve.protected_headers*
	Header fields that scripts can neither add nor delete: up to 8 strings, in
	which spaces separate names. Subject cannot be protected. Default: none.

*sieve.postmaster*
	The From address of reject notices. Default: _postmaster@_ and *hostname*.

*smtp.relay*
	The SMTP server, "host:port" or "unix:/PATH", that takes all outgoing mail: that of Sieve scripts,
	vacation replies, invitations, JMAP submissions, and copies for the outside
	members of LDAP groups. Without it, a redirected message is kept, no reply is
	sent, and *reject* refuses in LMTP. Default: none.

	If the relay offers XCLIENT with LOGIN, that names the user of a submission,
	reply, notification, invitation or reject notice, and takes the place of
	*smtp.user*. Redirects and the copies of aliases and lists name no user.

*smtp.tls*
	"none", "starttls" or "implicit". The certificate must be valid for the host
	in *smtp.relay*. Default: "starttls" if *smtp.user* or *smtp.ca* is set,
	otherwise "none".

*smtp.ca*
	A PEM file with the CAs to trust for the relay. Default: the system's.

*smtp.user*
	The name for a login at the relay, with AUTH PLAIN or LOGIN. Default: no
	login.

*smtp.password_file*
	A file whose first line is that user's password. It is read for each
	connection. Default: none.

*smtp.queue_lifetime*
	How long a message may wait for the relay. A redirect is then stored in its
	user's INBOX, and a reply is dropped. Range: "1s" to "30d". Default: "5d".

# NAMES

User names, domains and ACL identifiers are case-insensitive. Folder names other
than INBOX are case-sensitive. *murderctl*(8) has the rules for names.

*default_domain*
	The domain of users whose names have none. With "example.org", _john_ and
	_john@example.org_ are the same user in logins, addresses, ACLs and
	commands, whichever form was added. Use the same value on all nodes.
	Default: none.

*namespace.altnamespace*
	With true, personal folders appear beside INBOX (_Sent_). With false, they
	appear below it (_INBOX/Sent_), other users' mailboxes below _user_, and shared
	mailboxes without a prefix. Default: true.

*namespace.always_prefixes*
	Use *namespace.others* and *namespace.shared* even if *namespace.altnamespace*
	is false, as Dovecot does. Default: false.

*namespace.separator*
	The hierarchy separator that clients see: "/" or ".". Default: "/".

*namespace.others*
	The name under which other users' mailboxes appear. It must not contain the
	separator. Default: "Other Users".

*namespace.owner*
	How the owner of another user's mailbox is written. "short": _jane_ within a
	domain and _jane@example.org_ across domains. "address": _jane@example.org_.
	"domain/user": _example.org/jane_. "domain/address":
	_example.org/jane@example.org_. A user without a domain is shown with
	*default_domain*; without that, as _jane_ or _@/jane_. Default: "short".

*namespace.others_inbox*
	With true, another user's INBOX is listed as _Other Users/jane/INBOX_, and with
	false as _Other Users/jane_. Default: false.

*namespace.shared*
	The name under which shared mailboxes appear. It must not contain the
	separator, and must differ from *namespace.others* by more than case.
	Default: "Shared Folders".

*namespace.shared_by_domain*
	With true, each domain has its own shared mailboxes, as in Cyrus. With false,
	the users of all domains see those without a domain, like the public folders
	of Dovecot, and those of other domains than the default one are hidden. ACLs
	apply in either case. Default: true.

# DEFAULT FOLDERS

A new user gets these folders beside INBOX, each with its special use (RFC 6154),
and is subscribed to them. The values on the node that creates the user apply.
Existing users are not changed. Each value is the name of a top-level folder,
without the characters ". / ! ^ % \*". Default: none; the folder is not created.

*default_folders.sent*
	The folder with the special use \\Sent, such as "Sent".

*default_folders.drafts*
	The folder with the special use \\Drafts, such as "Drafts".

*default_folders.trash*
	The folder with the special use \\Trash, such as "Trash".

*default_folders.junk*
	The folder with the special use \\Junk, such as "Junk".

*default_folders.archive*
	The folder with the special use \\Archive, such as "Archive".

# SPECIAL USE BY NAME

A personal folder with one of these names has the special use, as with Dovecot's
_special_use_. No folder is created. Each setting is a name or a list of up to 8,
without the prefix of the personal namespace; the default is none. The names do
not count for a user who has given that use to a folder with another name. Only
the owner of a folder sees its special use.

*special_use.sent*
	The names of folders with the special use \\Sent.

*special_use.drafts*
	The names of folders with the special use \\Drafts.

*special_use.trash*
	The names of folders with the special use \\Trash.

*special_use.junk*
	The names of folders with the special use \\Junk.

*special_use.archive*
	The names of folders with the special use \\Archive.

# EXPIRY

Mail is expunged when it has been in a folder for the given time. "0s", the
default, means never. Use the same values on all nodes: mail expires only as far as
the rules of a majority of the backends reach.

*expire.sent*
	The time for folders with the special use \\Sent.

*expire.drafts*
	The time for folders with the special use \\Drafts.

*expire.trash*
	The time for folders with the special use \\Trash.

*expire.junk*
	The time for folders with the special use \\Junk.

*expire.archive*
	The time for folders with the special use \\Archive.

*expire.folders*
	Up to 8 items with a folder or pattern and a time, such as "Lists/\* 90d". The
	first that matches counts, in place of the special use. Shared folders match
	only items that begin with *namespace.shared*.

*expire.annotations*
	Also expire by _/shared/vendor/cmu/cyrus-imapd/expire_, a number of days that
	subfolders inherit. The shorter time applies. Default: false.

*expire.interval*
	The pause between two passes, up to "30d". The first is at most 10 minutes after
	the start.
	With "0s", only *murderctl message expire* applies the rules. Default: "1h".

# JMAP

*jmap.url*
	The start of the URLs in the session object, such as
	"https://mail.example.org". Default: the scheme and the Host field of each
	request.

*jmap.origins*
	Up to 8 web sites whose pages may send requests (CORS), such as
	"https://webmail.example.org", or "\*" for all. A page must send the user's
	credentials itself. Default: none.

*jmap.push_hosts*
	Up to 8 hosts that push subscriptions may name, as "host" for port 443 or as
	"host:port". Set it on all nodes. Default: none, which refuses subscriptions.

*jmap.push_ca_file*
	A PEM file with the CAs that are trusted for those hosts. Default: those of
	the system.

*jmap.upload_quota*
	The bytes of one user's uploads. They do not count to the mail quota. A new
	upload removes the oldest ones if it needs room. Range: 1M to 1T. Default: 1G.

# INVITATIONS

Set these alike on all nodes.

*dav.scheduling*
	With _true_, the server delivers invitations, replies and cancellations, and
	calendar clients stop sending them by mail. Outside attendees need *smtp.relay*.
	Default: true, but off if the cluster was created before this feature; see
	_docs/upgrading.md_.

*dav.mail_invitations*
	With _true_, invitations and cancellations that arrive by mail also change the
	recipient's calendar. Default: _false_.

*dav.max_attendees*
	The number of attendees to which an event may grow, at most 1000. Default: 250.

*dav.invitations_per_day*
	How many messages the calendars of one user may send in a day (UTC). Each
	recipient of an invitation, update, cancellation or reply counts. Further changes
	are refused; deletions only at twice the number. Default: 5000.

# SHARING CALENDARS AND CONTACTS

*dav.links*
	With _false_, this node neither makes nor serves the secret links of
	published calendars. Default: true.

*dav.users_addressbook*
	Give each user a read-only address book of the users in the same domain. Set it
	alike on all frontends. Default: true, unless LDAP finds users by other addresses
	than their names. It is off if the cluster was created before this feature; see
	_docs/upgrading.md_.

# RIGHTS OF NEW FOLDERS

*acl.inherit_from_inbox*
	With _true_, a user's new top-level folder gets a copy of the ACL of INBOX, as
	in Cyrus. With _false_ it is private, as in Dovecot. Another user with the right _k_ on INBOX
	can still create one, which gets the ACL of INBOX, unless the name has subfolders or is one
	for sent mail, drafts, trash, junk or an archive. Subfolders get a copy of their parent's ACL
	in either case. A folder that is made as a side effect, such as a missing parent
	or the target of a Sieve rule, is always private. Default: false.

*acl.share_across_domains*
	Users may begin a share across the border of a separate domain (*murderctl
	domain add*). Existing shares stay in either case. Default: false.

# MIGRATION

*migrate.old_server*
	_dovecot-2.3_, _dovecot-2.4_ or _cyrus_: the server from which the site moves.
	*murderctl import-config* sets it. Logins and mail get a temporary error until
	the old server is a backend, and so do those of users who were created here
	until it was asked about them. *murderctl init* records the value for all
	nodes. It has no effect after *murderctl cutover --finish* or
	*--no-old-server*, or if the cluster was created before this feature; see
	_docs/upgrading.md_.
	Default: _none_.

# EXTERNAL MUPDATE MASTER

A cluster can be a backend in a murder whose MUPDATE master is a Cyrus server or
another cluster. With these settings it keeps that master's list of the local
mailboxes correct; see *reconcile* in *murderctl*(8).

The leader of the directory reconciles when it becomes leader, and then every
*master.interval*. Use the same values on all nodes that vote in the directory.
*murderctl status* shows the last result.

*master.address*
	The master, as "host", "host:port" or "mupdate://host:port/". Requires
	*master.user* and *master.password_file*. Default: none; the cluster does
	not reconcile automatically.

*master.user*
	The login name at the master. It is also used at the other backends, to
	check whether they have a mailbox.

*master.password_file*
	Absolute path of a file whose first line is the password.

*master.tls*
	Require TLS, with a certificate that this machine trusts, from the master
	and the other backends. Default: false.

*master.interval*
	Time between two runs. Range: "0s" (no automatic runs) to "365d". Default:
	"1h".

*master.imap_port*
	IMAP port of the other backends. Default: 143.

# LIMITS

Limits apply to each node separately. A client over a limit gets
*BYE [UNAVAILABLE]* in IMAP, *BYE* in MUPDATE and *421* in LMTP.

*limits.connections*
	Maximum number of IMAP, POP3, ManageSieve, DAV, JMAP and MUPDATE connections.
	Range: 1 to 10000000. Default: 100000.

	The node raises its soft limit of open files to the hard limit and reserves
	descriptors for storage, other nodes and *murderctl*(8). It lowers this
	setting to what remains, and logs the result.

	At the limit, a new connection replaces an unauthenticated one, taken from
	the address that has the most of them. It is refused only if all connections
	have logged in.

	LMTP has up to 256 connections of its own and may also use free ones. When
	none is left, the least recently active LMTP connection is closed.

*limits.connections_per_address*
	Maximum number of connections from one IPv4 address or one IPv6 /64. LMTP is
	counted separately, and Unix sockets are not counted. At the limit, a new
	connection replaces one from the same address that has not logged in within
	2 seconds; if there is none, it is refused. Range: 1 to 10000000. Default:
	20000.

*limits.connections_per_user*
	Maximum number of IMAP, POP3, ManageSieve, DAV and JMAP connections of one user.
	Beyond the first 16, a user also never gets more connections than remain free
	for other users. Range: 1 to 10000000. Default: 2000.

*limits.uploads*
	Maximum number of messages being received by APPEND, JMAP or LMTP. At the limit, a
	new upload replaces one that has been stalled for 2 seconds, or one of the
	user with the most uploads. The replaced client is disconnected. All LMTP
	clients count as one user. Range: 1 to 896, because each upload takes one of
	the 1024 proposal slots of a mail group. Default: 768.

*limits.uploads_per_user*
	Maximum number of concurrent APPENDs and JMAP uploads of one user. At the limit,
	a new one replaces one of the same user that has been stalled for 2 seconds. If
	there is none, it is refused, in IMAP with *NO [LIMIT]*. Deliveries to the user
	do not count. Range: 1 to 896. Default: 256.

*limits.memory*
	Memory for the commands and unsent responses of all users on this node. At
	the limit, the user who holds most is refused or loses connections. "0"
	means a third of the machine's memory, or of the control group's limit if
	that is lower. At most "16T". Default: "0".

	Buffers for distant nodes use up to half of what is unused, and at most 256M.

*limits.upload_timeout*
	A client that sends nothing for this long in the middle of a message is
	disconnected. Range: "1s" to "1d". Default: "1m".

*limits.trusted_networks*
	Networks such as "192.0.2.0/24" or "2001:db8::/32", or single addresses. Use
	it for webmail hosts and proxies. Their connections are exempt from
	*limits.connections_per_address* and *limits.connections_per_user* and are
	replaced last. Their logins are not throttled after failures (LOGINS in
	*murderd*(8)). Default: none.

# THREADS

The cores are those that the CPU affinity and the control group's CPU quota allow at
the start.

*threads.sessions*
	Event loops for client connections. Range: 0 (one fewer than there are
	cores, at least one) to 256. Default: 0. With 4 or more, half as many further
	threads (at most 8) encrypt and send the mail between nodes.

*threads.workers*
	Threads for searches, large reads and password hashing. Range: 0 (one per
	core, at least two) to 256. Default: 0.

*threads.poll*
	If true, a session or log thread that is woken over a thousand times a second
	polls for up to 1 ms before it sleeps. Commands are answered sooner, for
	more CPU time. The thread stops polling while other programs need the core.
	Turn it off where CPU time is capped or billed. Default: true.

# STORAGE

*mail_groups*
	Number of mail groups that *murderctl init* creates. The same number is
	added for each backend that joins. Only the value at *init* counts. Range: 1 to
	1023. Default: 4.

*store.bodies*
	Absolute path of the directory for message bodies and their index, which may
	be on another volume than *data*. It must exist. For a node that has mail, move
	_bodies/_ there while the node is stopped. The node writes the file _owner_
	into it, and from then on refuses to start if that file is missing or names
	another node. An empty _owner_ lets it take a replacement for a lost volume.
	*store.space_min* applies to each volume. Default: _bodies/_ in *data*.

*store.map_size*
	Maximum size of the database (the map) of one group. It reserves address
	space only, not memory or disk. Range: "16M" to "16T". Default: "64G". A
	larger value also applies to the index of message bodies.

*store.wal_segment*
	Size of one file of the write-ahead log. Range: "64K" to "1G". Default:
	"16M". A value below "4M" counts as "4M", so that every log entry fits.

*store.wal_keep*
	How much of the log is kept after this node no longer needs it, so that a
	node that was down can catch up without a snapshot transfer. At most "16T";
	"0" keeps nothing. The node keeps less if that leaves twice
	*store.space_min* free. Default: "4G".

*store.inline_max*
	Messages up to this size are replicated inside the log, which saves a round
	of disk syncs. Such a message remains in the files of _wal/_ after it is
	expunged, until *store.wal_keep* of newer log has been written. To prevent
	that, set this to "0" on every node that accepts mail. At most "32K".
	Default: "16K".

*store.fill_limit*
	Percentage of *store.map_size* above which a group refuses writes, as
	described for *store.space_min*. Range: 10 to 99. Default: 90.

*store.space_min*
	Free disk space below which the node refuses new mail and new folders. It
	then transfers the leadership of its groups to nodes that have space. Range:
	"1M" to "16T". Default: "256M".

	These operations still work: reading, changing flags, EXPUNGE, MOVE within
	one mail group (between a user's own folders), creating _Trash_, deleting
	and renaming folders, revoking rights, *user passwd*, *user remove*,
	*mailbox purge* and adding a node. The space of expunged mail is reclaimed
	immediately.

	COPY to the user's Trash works while half of this space, or 128 MiB, is still
	free. Trash is the folder with the special use \\Trash, or one called _Trash_,
	_Deleted Items_ or _Deleted Messages_.

*store.scrub*
	Period in which every message body on disk is read once and checked against
	its checksum. A damaged body is replaced with a copy from another node.
	The scrub continues after a restart.
	Range: "1h" to "365d". Default: "7d".

*store.keep_deleted*
	How long the mail of a deleted mailbox or a removed user stays on disk, so
	that *murderctl mailbox undelete* can restore it. The value in force on the node
	that performs the deletion applies. Range: "0s" (keep nothing) to "365d".
	Default: "7d".

	Deleted events and contacts are kept as long, by the value on the leader of
	their mail group. They are destroyed early if the group runs out of space.

*store.keep_expunged*
	How long expunged messages stay on disk, so that *murderctl message unexpunge* can
	bring them back. They count to no quota, and are destroyed early when too
	few replicas have space for new mail.
	Use the same value on all nodes. Range: "0s" (keep
	nothing) to "365d". Default: "0s".

*store.keep_removed*
	The same for messages that expiry or *murderctl message expunge* removes; the longer of
	the two periods counts. A later change does not affect messages that are kept
	already. Users cannot bring back what an administrator has removed.
	Range: "0s" (as for clients) to "365d". Default: "7d".

*store.import_rate*
	Maximum bytes per second that this node fetches from other nodes for
	snapshot transfers and missing message bodies. The limit keeps both sides
	responsive to clients. Data that a client is waiting for does not count, and
	*murderctl import* is not affected. Range: "0" (no limit) to "16T". Default:
	"64M".

# OBJECT STORAGE

Backends move the bodies of old messages to an S3 bucket. See
_docs/buckets/objects.md_.

*objects.url*
	The bucket, as "https://host[:port]/bucket[/prefix]" or
	"https://bucket.host[:port][/prefix]". The host may differ between nodes.
	Default: none; all mail stays on local disks.

*objects.credentials_file*
	The access key, in the format of AWS's credentials file. It is read again
	when it changes. Default: the variables *AWS_ACCESS_KEY_ID*,
	*AWS_SECRET_ACCESS_KEY*, *AWS_SESSION_TOKEN*, and *AWS_REGION* or
	*AWS_DEFAULT_REGION*.

*objects.key_file*
	One or more keys, each on a line, as made by *openssl rand -hex 32*. The
	first encrypts, and all decrypt. A reload reads the file again. Every backend
	needs the same keys. *Losing a key loses the mail that it has encrypted.*

*objects.ca_file*
	A PEM file with the CAs of the object store. Default: those of the system.

*objects.after*
	The age from which a message moves to the bucket. So that a folder's messages
	are stored together, one may wait for up to half of this more, and at most 30
	days. Range: "0s" to "36500d".
	Default: "30d".

*objects.cache*
	Disk space for bodies that were read from the bucket. The cache is empty
	after a restart. A message counts for at most a quarter of it, so up to three
	larger ones can exceed it; keep it at four times *message_max* or more to rule
	that out. The cache leaves the disk *store.space_min*. Range: "64M" to "64G". Default: "1G".

# CONTINUOUS BACKUP

One of the backends that have these settings adds snapshots to an S3 bucket. See
_docs/buckets/off-site.md_. The user of *murderd* must be
able to read the files.

*backup.url*
	The bucket, in the same form as *objects.url*. The two must not overlap.
	Default: none.

*backup.credentials_file*
	The access key, in the format of AWS's credentials file. It need not be
	allowed to delete. Default: as for *objects.credentials_file*.

*backup.key_file*
	One key, as made by *openssl rand -hex 32*. Its content must be the same on
	all backends. *Nothing can be restored without it.*

*backup.ca_file*
	A PEM file with the CAs of the object store. Default: those of the system.

*backup.every*
	The time between snapshots. Range: "1s" to "1d". Default: "1m".

*backup.keep*
	Older snapshots are deleted, and younger ones are thinned, if the credentials
	may delete. Range: "1h" to "36500d". Default: "30d".

# SEARCH

*search.index*
	Keep a full-text index of the mail on this node, in _search/_ in the data
	directory. It makes SEARCH faster and does not change its results. The index
	is built in the background; see *index status* in *murderctl*(8). Turning the
	setting off deletes the index. Default: false.

# EXAMPLE

```
data = "/srv/mail";
listen = {
	imap = [ "127.0.0.1:143", "[::1]:143" ];
	imaps = "*:993";
	lmtp = "unix:/run/murder/lmtp.sock";
};
message_max = "100M";
```

# RETIRED SETTINGS

A file or variable may still set these, and _local_settings_ may name them. They have
no effect, and false draws a warning: _acl.private_implicit_folders_,
_dav.hide_private_events_, _ldap.check_identity_, _ldap.unique_names_,
_migrate.require_search_, _quota.account_bounds_, _sources.recheck_all_ and
_user_import.strict_.

# SEE ALSO

*murderd*(8), *murderctl*(8)
