murderd.conf(5)

# NAME

murderd.conf - settings of murderd

# DESCRIPTION

A setting is _name = value;_. Groups are in braces, lists in brackets, and
comments follow _#_ or _//_. A setting of a group may be written in it or with
its full name, but only once:

```
tls = { key = "/etc/ssl/private/mail.key"; };
tls.certificate = "/etc/ssl/mail.pem";
```

A value needs quotes only if it has spaces, brackets or one of _# = , ;_ or does
not begin with an ASCII character. Switches are *true* or *false*, *yes* or
*no*, *on* or *off*. A file named by _@include "file"_ must follow libconfig's
strict syntax: groups in braces, texts in quotes. Every setting has a default, so
the file may be empty.

Sizes are texts with a unit of *K*, *M*, *G* or *T* (powers of 1024), like
"64M"; without a unit they are octets. Durations have one of *ms*, *s*, *m*,
*h*, *d*, like "30s".

Unknown settings, wrong types, bad units and values out of bounds are errors:
*murderd*(8) reports all of them, each with its line, and does not start.

# WHERE

*data*
	The data directory. Default: "/var/lib/murder".

*admin_socket*
	Unix socket for *murderctl*(8). Default: _admin.sock_ in the data
	directory.

*hostname*
	The name in greetings and Received fields. Default: the machine's.

# LISTENERS

An address is "host:port", "[host]:port" for IPv6, "\*:port" for all, or
"unix:/path"; several stand in a list of at most 16. A service without a listener
is off; if none has one, IMAP listens on "\*:143" and "\*:993", LMTP on
"127.0.0.1:24", and MUPDATE on "\*:3905".

*listen.imap*
	IMAP; TLS by STARTTLS. The usual port is 143.

*listen.imaps*
	IMAP within TLS. The usual port is 993.

*listen.lmtp*
	LMTP. The usual port is 24.

*listen.mupdate*
	MUPDATE, for the frontends and backends of a Cyrus Murder, whose master
	this node then is; TLS by STARTTLS. The usual port is 3905.

*listen.cluster*
	The other nodes of the cluster, over TLS; TCP only. The usual port is
	2005. Default: none, which is right for a node that stands alone. Let
	only the other nodes reach it: both sides prove their keys, but a
	firewall spares the work for strangers.

*cluster_address*
	"host:port" at which the other nodes reach this one. Default: *hostname*
	and the port of the first *listen.cluster*, else 2005.

# TLS

*tls.certificate*
	Certificate chain in PEM. Default: _tls/cert.pem_ in the data directory;
	a self-signed one is made at the first start if it is absent.

*tls.key*
	Private key in PEM. Default: _tls/key.pem_ in the data directory.

*tls.client_ca*
	CAs in PEM, a path from the root. Over MUPDATE, a server with a
	certificate of one of these may use the mechanism EXTERNAL instead of a
	password: it is the user whose name is the common name in the
	certificate. Default: none, and nobody is asked for a certificate.

# SESSIONS

*message_max*
	Size of the largest message that is taken. Default: "64M".

*login.plain_without_tls*
	Whether passwords may come in the clear. Default: false.

*login.timeout*
	How long a client may take to log in. Default: "1m".

*login.delay*
	How long the answer to a wrong password waits. Default: "2000ms".

*login.remember*
	How long a verified password need not be hashed again; what is kept of
	it is worth nothing outside the process. "0s" to "1h". Default: "10m".

*login.failures_per_connection*
	Failed logins after which a connection is closed; 0 is no limit.
	Default: 4.

*login.failures_per_user*
	Failed logins for one user from one address after which further attempts
	are slowed down; 0 is no limit. See LOGINS in *murderd*(8). Default: 10.

*login.failures_per_address*
	The same for failed logins from one address for any users. Default: 30.

*login.stale_max*
	A node that cannot reach a majority of the directory's voters does not
	learn of *user passwd* and *user remove*. It keeps accepting the old
	passwords and the removed users, so that mail stays readable during an
	outage. After this long without a majority it closes the connections of
	all users and refuses logins with UNAVAILABLE, until it reaches a majority
	again. With a limit, a node that starts without a majority refuses logins
	at once. An election takes a few seconds, so choose "30s" or more. At most
	"30d". Default: "0s", which is no limit.

*idle_timeout*
	How long a client may be silent. Default: "30m", the least that
	RFC 9051 allows.

*idle_notify*
	How often a client in IDLE is sent an untagged OK, so that NAT devices
	and proxies keep the connection open. "0s" (never) to "1h". Default:
	"2m". Every TCP connection also gets keepalive probes after three
	minutes of silence.

*lmtp.detail_separator*
	What stands between user and folder in an address, one of *+-=#*.
	The whole local part is tried as a user first, then the longest name that
	ends before a separator. The rest names one of that user's folders as
	clients see it: _john+Lists/Debian_, _john+v1.2_. Without such a folder
	the message goes to INBOX. Default: "+".

*lmtp.domains*
	The domains in which users without a domain in their names get mail,
	besides *default_domain*: ["example.org", "example.net"]. For other
	domains they are unknown (550). A user such as _jane@example.com_ always
	gets the mail for that address. Default: no list, and user _john_ gets
	the mail for _john@_ any domain.

*lmtp.duplicate_window*
	How long after a delivery the same message is taken for a retry and not
	stored again; see DELIVERY in *murderd*(8). "0s" (store every message)
	to "7d". Default: "7d".

# NAMES

User names, domains and identifiers in access lists are case-insensitive; folder
names other than INBOX are not. See *murderctl*(8) for the rules.

*default_domain*
	The domain of users whose names have none. With "example.org", _john_ and
	_john@example.org_ are the same user in logins, addresses, access lists
	and commands, whichever form was added. Set it alike on all nodes.
	Default: none.

*namespace.altnamespace*
	Whether personal mailboxes stand beside INBOX and not below it.
	Default: true.

*namespace.separator*
	What clients see between the components of names: "/" or ".".
	Default: "/".

*namespace.others*
	Where the mailboxes of other users are seen: the name of one mailbox,
	without the separator. Default: "Other Users".

*namespace.shared*
	Where shared mailboxes are seen; not the same as *namespace.others*.
	Default: "Shared Folders".

*stale_sharing*
	Whether the mailboxes of others can be opened while the node is cut off
	from most of the others. Mail can then be read, and not changed, from
	what the node has. It cannot know whether a right was taken away
	meanwhile, so only the owner is let in. Default: false.

# THE MASTER OF A MURDER

A cluster can be a backend of a murder that another MUPDATE master keeps together,
that of a Cyrus Murder or of another cluster. That master is then told which
mailboxes are here (*reconcile* in *murderctl*(8)). The node that leads the
directory does it, at first when it begins to lead: set the same on all nodes that
vote there. *murderctl status* tells what came of it.

*master.address*
	"host", "host:port" or "mupdate://host:port/". Default: none; nobody is
	told by himself.

*master.user*
	As whom to log in at the master, and at other backends to ask them
	whether they have a mailbox.

*master.password_file*
	A file whose first line is the password.

*master.tls*
	Whether both need TLS and a certificate that this machine trusts.
	Default: false.

*master.interval*
	The time from one comparison to the next; "0s": never by itself.
	Default: "1h".

*master.imap_port*
	Where other backends take IMAP. Default: 143.

# LIMITS

Each node counts its own clients. A client above a limit gets
*BYE [UNAVAILABLE]* over IMAP, *BYE* over MUPDATE and *421* over LMTP.

*limits.connections*
	IMAP and MUPDATE connections. The node lowers this to what its limit of
	open files allows, after a reserve for storage, other nodes and
	*murderctl*(8); it raises the soft limit to the hard one and logs the
	result. At the limit, a new connection replaces one that has not logged
	in, from the address that has most of those. It is refused only if all
	have logged in. LMTP has up to 256 connections of its own and may use
	free ones; when none is left, the least recently active LMTP connection
	is closed. Default: 100000.

*limits.connections_per_address*
	Connections from one IPv4 address or one IPv6 /64; LMTP is counted
	separately, Unix sockets are not counted. At the limit, a new connection
	replaces one from that address that has gone 2 seconds without logging
	in, or is refused. Default: 20000.

*limits.connections_per_user*
	IMAP connections of one user. Beyond the first 16, a user also never
	gets more connections than remain free for others. Default: 2000.

*limits.uploads*
	Messages that are being received by APPEND or LMTP. At the limit, a new
	upload replaces one that has been stalled for 2 seconds, or one of the
	user who has most; that client is disconnected. All LMTP clients count
	as one user. At most 896, as each upload takes one of the 1024 proposal
	slots of a mail group. Default: 768.

*limits.uploads_per_user*
	APPENDs of one user that are being received. At the limit, a new one
	replaces one of that user that has been stalled for 2 seconds, or gets
	*NO [LIMIT]*. Deliveries to the user do not count. Default: 256.

*limits.upload_timeout*
	A client that sends nothing for this long in the middle of a message is
	disconnected. Default: "1m".

*limits.trusted_networks*
	Networks like "192.0.2.0/24" or "2001:db8::/32", or single addresses.
	Their connections are exempt from *limits.connections_per_address* and
	*limits.connections_per_user*, and are the last to be replaced. Their
	logins are not held back after failed ones (LOGINS in *murderd*(8)). Use it
	for webmail hosts and proxies. Default: none.

# RESOURCES

*threads.sessions*
	Loops for client connections; 0 is one per core. Default: 0.

*threads.workers*
	Threads for searches, large reads and passwords; 0 is one per core, at
	least two. Default: 0.

*mail_groups*
	How many mail groups *murderctl init* makes; as many come with each
	backend that joins. Default: 4.

*store.map_size*
	Address space for the state of one group: a bound, nothing is allocated.
	Default: "64G".

*store.wal_segment*
	Size of one file of the log. Default: "16M".

*store.wal_keep*
	How much of the log is kept beyond need. Default: "4G".

*store.fill_limit*
	Per cent of a map above which writes are refused, as for *store.space_min*.
	Default: 90.

*store.space_min*
	Free disk space below which new mail and new folders are refused. A node
	that leads a group then hands it over to one that has room. Default:
	"256M".

	These still work: reading, changing flags, EXPUNGE, MOVE within one mail
	group (a user's own folders), creating _Trash_, deleting and renaming
	folders, revoking rights, *user passwd*, *user remove*, *mailbox purge*
	and adding a node. The space of expunged mail is reclaimed at once.

*store.scrub*
	The time in which each message on the disk is read once and compared with
	what it was when it was stored. What differs is replaced by another node's
	copy. Default: "7d".

*store.keep_deleted*
	How long the mail of a deleted mailbox or a removed user stays on disk, so
	that *murderctl mailbox undelete* can bring it back. It does not count
	towards quotas. The value at the node that deletes counts; "0s" keeps
	nothing. Expunged messages are not kept. Default: "7d".

*store.import_rate*
	How much a second this node takes from others while it gets copies of
	groups or of messages that it lacks, so that clients are still served fast
	there and here. What a client waits for is not counted. "0": as much as
	comes. Default: "64M".

# LOG

*log_level*
	What is written: "error", "warn", "info" or "debug". Default: "info".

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

# SEE ALSO

*murderd*(8), *murderctl*(8)
