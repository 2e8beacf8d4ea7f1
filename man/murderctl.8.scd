murderctl(8)

# NAME

murderctl - set up and administer a Murder cluster

# SYNOPSIS

*murderctl* [*--config* _file_] [*--data* _dir_] [*--socket* _path_] [*--json*] _command_ [_argument_...]

*murderctl* *help* [_command_]

*murderctl* *--help* | *--version*

# DESCRIPTION

*murderctl* sends commands to the local *murderd*(8) through its admin socket.
Only root and the user that runs the daemon may use the socket. These commands
need no running daemon: *help*, *setup*, *import-config*, *backup list*, *backup verify*,
*backup prune*, *salvage*, *copy detach* and *mupdate* _master_.

Most commands are a noun and a verb, such as *user add*. The verbs _remove_ and
_delete_ stand for each other. Commands on the cluster or on this node as a whole,
such as *status* and *backup*, are one word.

If the daemon is not listening yet, *murderctl* waits for it: 10 seconds for
*init* and *join*, 1 second for other commands.

This page uses these terms:

group
	A Raft group: a set of data that is replicated together. The _directory_
	(group 0) holds the users, the mailbox names and the cluster membership.
	_Mail groups_ (1, 2, ...) hold the messages. All mail of one user is in one
	mail group.

replica
	One node's copy of a group. A replica is a _voter_ or a non-voting
	_standby_. A group needs a majority of its voters to accept writes.

body
	The stored bytes of a message.

stopped replica
	A replica that is out of service because of an error, while its node keeps
	running. The output calls it _parked_.

feature level
	The version of the replicated formats that the cluster uses. It rises once
	all members support the new level.

murder
	A set of Cyrus frontends and backends that share one MUPDATE master.

Listings are printed as they are read. A long one is not a snapshot: an entry that
is added, renamed or removed meanwhile may be missing, or appear under both names.
If a listing is cut short, the exit status is not 0 and its JSON is left
unfinished.

# OPTIONS

*-c*, *--config* _file_
	Read the settings *data* and *admin_socket* from _file_ instead of
	_/etc/murder/murderd.conf_; see *murderd.conf*(5).

*-d*, *--data* _dir_
	The data directory. Overrides the setting *data*.

*-s*, *--socket* _path_
	The admin socket. Overrides the path that *--config* and *--data* give.

*-j*, *--json*
	Print one JSON object instead of text. If a command goes on after a failure,
	that is its result, and the failure is reported on standard error.

*-h*, *--help*
	Show the common commands and the first words of all. With a command, the same as *help* _command_.

*--version*
	Print the version.

A command refuses an option that it does not have, and does nothing.

A list that has *--sort* _column_ is sorted by that column, the least value first;
*--reverse* turns the order round. An unknown value is less than any other.

# CONFIRMATION

A command that cannot be undone has two options:

*-n*, *--dry-run*
	Show what would go, and change nothing. If the daemon is too old to show it,
	the exit status is 1.

*-y*, *--yes*
	Do not ask. For *backend remove*, *user import* and *user set* it also allows
	what is described there.

If standard input and standard error are a terminal, the command shows the same and asks.
It does not ask if nothing would be lost. Any answer but *y* or *yes* changes nothing, and
gives the exit status 1. Without a terminal it runs at once, unless noted here.

Mail
	*mailbox purge*, *message unexpunge* with *--purge*, *--all* or *--pull*, *queue remove*,
	*migrate abort*, *clock accept*, *user hold* with *--end*, and *user remove*. *mailbox delete*, *calendar delete* and
	*addressbook delete* ask only if *store.keep_deleted* is off. *message move*, *message expunge*,
	*message expire* and *log skip* also ask without a terminal.

Users' data
	*sieve put*, *sieve attach*, *sieve import*, *sieve delete*, *sieve detach*,
	*vacation set*, *import* with *--update*, *migrate user* with *--dav-update*.

Accounts and access
	*user import* with *--update*, *user set* with *--reset-identity*,
	*app-password remove*, *two-factor reset*, *api-token revoke*, *calendar publish*,
	*calendar unpublish*, *domain remove*, *domain rename*, and *alias remove* and *acl-group remove*
	without users.

The cluster
	*leave*, *node leave*, *node replace*, *node remove*,
	*key rotate*, *certificate remove*, *upgrade finish*, *events drop*,
	*copy detach*, *outbound enable*, *objects reclaim*,
	*backend remove*, *backup prune*, *forget-restores*, *node forget-returned*,
	and *migrate from-mupdate*
	and *migrate to-mupdate* with *--drop*. *recover*, *recover bodies* and *node remove*
	with *--lose-bodies* give up no mail without an answer or *--yes*. The dry runs
	of the last two fetch the bodies that this node lacks, to learn which are lost.

With *--json*, a command whose entry below describes no dry run prints *dry_run*,
*final* (whether it could not be undone), *actions*, up to 1,000 *objects* and the
number of *unlisted* ones.

# REPEATING A COMMAND

A command that creates something fails if it exists. With *--if-missing* it succeeds
instead, changes nothing, and says so on standard error. With *--json*, the key
*changed* tells the two cases apart. Several nodes may run the same command at once.

Only the name is compared: an existing user keeps its password and quota, and an
existing API token its rights. No token or password is printed again. A user is added
together with its full name and protocols, or not at all.

The option belongs to *user add*, *app-password add*, *domain add*, *api-token create*,
*mailbox create*, *calendar create*, *addressbook create*, *backend add* and these:

*init*
	Does nothing on a member of a cluster. It fails if a _name_ is given and the node
	has another.

*token create*
	Does nothing if the node is a member, even one that is down. Until it has joined,
	each call prints a new token.

*join*
	Does nothing on a member of the token's cluster that has the token's name. It fails
	on a member of another cluster. It may also fail once the token has expired and the
	member that it names has left or has a new key.

*alias add*, *acl-group add* and *domain grant* can be repeated without the option.

# COMMANDS

## Help

*help* [_command_]
	Describe a command and its options, as in *murderctl help user add*. A first
	word alone, such as *user*, lists the commands that start with it. *help all*
	lists every command, and *help* alone the common ones. The exit status is 2 for an unknown command.

## Configuration

These commands need no running daemon.

*setup* [_options_]
	Write the configuration of a new node to _/etc/murder/murderd.conf_, or to
	the file of *--config*, and print the commands that start the node. At a
	terminal, it asks for what the options leave open. Nothing is written unless
	the result passes the checks of *murderd --check*. The old file is kept as
	_murderd.conf.old_. *--data* sets the data directory.

	*--cluster* none|first|join|witness
		A single node (the default), the first node of a cluster, one that
		joins, or a witness. A witness takes no options about clients or mail.

	*--import* _file_,...
		Start from the configuration of Dovecot or Cyrus, as *import-config*
		converts it, and print its report. The other options add to it. The
		report names each imported value that they replace.

	*--hostname* _name_, *--cluster-address* _host_[:_port_]
		The node's name, and where the other nodes reach it. The defaults are
		the machine's name and port 2005.

	*--domain* _domain_,...
		The mail domains. The first becomes *default_domain*.

	*--certificate* _file_, *--key* _file_
		The TLS certificate chain and its key. The default is a self-signed
		certificate.

	*--ldap* _url_,..., *--ldap-base* _dn_, *--pam* _service_
		Where passwords are checked, if Murder does not store them.

	*--pop3*, *--sieve*
		Also serve POP3, on ports 110 and 995, or ManageSieve, on port 4190.

	*--dav*
		Also serve CalDAV and CardDAV over HTTPS, on port 443.

	*--mta* _address_,..., *--private-address* _address_
		The IP addresses or networks of MTAs on other machines, and the IP
		address at which they reach this node. By default only an MTA on this
		machine can connect.

	*--dry-run*
		Print the configuration and write nothing.

	*--yes*
		Ask nothing, and replace an existing file.

*import-config* _file_...
	Convert the configuration of Dovecot 2.3 or 2.4, or of Cyrus 3, and print a
	*murderd.conf*(5). A _file_ is the output of *doveconf -nP*,
	_dovecot-ldap.conf.ext_, _dovecot-sql.conf.ext_,
	_imapd.conf_, _cyrus.conf_ or _saslauthd.conf_; *-* is
	standard input. Standard error lists each setting that was not mapped, with
	its line and the reason, losses first, and then what is left to do. A setting
	that *murderd* would refuse is commented out; of a list, only the refused items
	are left out. Passwords are never printed. With *--json*, the result has the
	keys _config_, _not_mapped_ and _steps_. Each entry of _not_mapped_ has an
	_effect_: _loss_, _unknown_ or _none_.

## Server metadata, DNS and API tokens

*metadata set* _entry_ _value_
	Set an entry of the server that all users can read with IMAP GETMETADATA
	(RFC 5464), for the whole cluster. _entry_ begins with _/shared/_:
	_/shared/comment_ is a note, and _/shared/admin_ is the URI of the
	administrator, such as _mailto:postmaster@example.org_.

*metadata remove* _entry_
	Undo *metadata set*.

*metadata list*
	List the server's shared entries with their values.

*dns* _domain_ [*--check*]
	Print the DNS records of _domain_, as lines of a zone file. They follow this node's
	*autoconfig.servers*: SRV and CNAME for mail clients, and MX, SPF, DMARC and DKIM
	if that names MX hosts. DKIM keys that exist are always printed.

	*--check* asks the node's name servers, and marks each record as _ok_, _missing_,
	_wrong_, or _unknown_ if there is no answer within 15 seconds. It exits with 1
	unless all are ok, but for that of an old DKIM key. The meaning counts: a stricter
	DMARC policy, further senders in SPF and a fallback MX are fine. Each host must
	have an address, and SPF must pass all those of the MX hosts.

*dkim rotate* _domain_ [*--switch* [*--force*]]
	Make a next DKIM key under a new selector, unless there is one, and print the
	records of the keys. *--switch* then signs with it, and *dns* lists the old record
	for 7 more days. A switch is refused while the DNS lacks the new record, and within
	7 days of the last one; *--force* skips both checks. If the current key is lost,
	the next one signs at once, and the switch ends the trouble *secrets_lost*.

*api-token create* _name_ [*--domain* _domain_] [*--read-only*] [*--allow* _what_,...] [*--if-missing*]
	Print a new Bearer token for the REST API on *listen.api* and *listen.apis*.
	Only its hash is stored, so it cannot be shown again. _name_ has up to 48
	letters, digits, dots, hyphens and underscores. *--read-only* allows only GET.
	*--domain* limits the token to the names in a domain that was added, other
	than the *default_domain*; *domain remove* deletes such a token.

	*--allow helpdesk* also lets the token find, expunge and restore mail, and place holds.
	*--allow operations* lets it add, change and drain nodes, rebalance, and manage
	the queue; it excludes *--domain*.

*api-token list*
	List the API tokens with their limits.

*api-token revoke* _name_
	Delete an API token. All nodes refuse it at once.

## Status and maintenance

*init* [_name_] [*--replicas* _n_] [*--if-missing*]
	Create a new cluster with this node as its first member, and create the first
	groups. The default _name_ is n1. *--replicas* works as in *group set all*.
	The command is refused on a node that is already a member. A new node serves
	no clients until *init* or *join* has been run. A node with the setting
	*bootstrap* needs neither and refuses *init*. Until it is a member, *status* says
	what it waits for; with *--json*, in _bootstrap_.

*status* [*--watch* | *--check*]
	Show the state of the cluster; see *STATUS OUTPUT*. *--watch* refreshes it
	every second.

	*--check* prints one line with performance data and exits as a Nagios plugin:

	- 0, OK: the state is _well_ or _changing_.
	- 1, WARNING: the state is _trouble_; or this node has found damaged data, has
	  a stuck MOVE, or has a certificate that expires within 14 days.
	- 2, CRITICAL: the state is _stopped_; or this node does not answer within 8
	  seconds, is in no cluster, has a critical trouble, or has an expired
	  certificate.
	- 3, UNKNOWN: the check cannot be made, as without access to the socket.

*verify*
	Read all data stored on this node and check it against its checksums. The
	exit status is 1 if anything is damaged. Up to 100 findings are listed,
	messages by user, folder and UID. When it ends, *status* on every node takes
	the damaged bodies into account, and their repair has begun.

*repair* [*--key-file* _file_] [*--credentials* _file_] [*--ca-file* _file_] [*--from* _backup_]
	Run *verify*, and fetch this node's missing and damaged bodies from other
	replicas. With *--from*, restore the bodies that any group still lacks from
	that backup. The exit status is 1 if known damage remains on any
	node; the messages are named. The disks of other nodes are not verified.
	With *--from*, it also runs *objects verify*, and restores what is lost there.
	A group that is down does not stop it. The JSON result then has *complete*
	false and an *error*, and the details go to standard error.

*sweep*
	Delete the bodies that no message refers to. A sweep also runs automatically
	once a day, and immediately when the disk is full. Right after startup it
	waits up to 30 seconds for all groups to become readable. It deletes nothing
	while a replica on this node is stopped.

	The command examines all stored mail. On a large node, most automatic sweeps
	examine only what was expunged. On a node with 100 million messages, the
	command leaves about one unused body in 10,000 to its next run.

	It also puts the small messages of each mailbox side by side on the disk, if
	they are scattered. One run copies at most 32 GiB for that.

	The command then compacts each database file of this node that would shrink
	by a tenth, and waits for that. A file that cannot be compacted, for example
	because the disk has no room for its copy, gives a warning and stays as it
	is. Files are also compacted automatically: within an hour if half of the
	file is unused, and those of groups within a day if they would shrink by 30%.
	In both ways, a group is also compacted if its mailboxes are scattered in its file. With *--json*, *octets* is the space of the
	bodies, and *compacted_bytes* that of the *compacted_files*. *holds* counts
	the released protections of finished uploads.

	After *mailbox purge*, *message unexpunge --purge*, *--no-keep* or an erasure,
	each node is due for a wipe: it rewrites its files without the destroyed mail,
	within a day or soon after its start. On such a node, the command runs the
	wipe and waits for it. With *--json*, *wiped* then says whether it is complete,
	and *not_wiped* names the other nodes that are due. The exit status is 1 if a
	purge, upload or user move is unfinished, a group has no majority, the disk is
	short of space, a file is damaged, or _quarantine/_ has a replica. The node
	then tries again by itself.

*scrub* [_group_]
	Make the replicas of a group compare their state now. This also happens
	automatically once a day. _group_ is *directory* or a number; the default is
	all groups. The command only starts the comparison, and *status* reports any
	difference.

	A replica that differs from the majority is rebuilt. If it differs again
	after two rebuilds, it is left as it is until its *murderd* restarts.

*routes*
	Print where each IMAP command is executed:

	- _here_: from the session and the directory, which every node has
	- _flow_: as replicated commands that this node proposes
	- _mailbox's group_, _selected_, _several_: on a replica of the group of the
	  named mailbox, the selected mailbox or several mailboxes. If this node has no
	  such replica, it reads from another node over a channel.

*job list*
	List this node's background jobs, each with its last run, its next run and
	the error of its last run. A job that is asleep has nothing to do. With
	*--json*, each has _name_, _state_ (asleep, waiting or running), _runs_ and
	_failures_ (in a row), and where they apply _last_run_ms_, _took_ms_,
	_next_run_ms_ and _error_.

*session list* [_user_] [*--client* _text_] [*--protocol* _name_] [*--sort* _column_] [*--reverse*]
	List the logged-in connections of all nodes, or those of one user: node,
	protocol, address, TLS, time connected, the id that the log has as *conn*, the
	bytes sent, and the client. That is the name that the program has given in IMAP's
	ID or HTTP's User-Agent; *--client* selects by a part of it. The columns to sort by
	are _user_, which is the default, _id_, _client_, _protocol_, _age_ and _traffic_.
	Sessions that are relayed to a foreign backend are included. *--json*
	adds the numbers of commands and bytes. At most 50,000 are listed.

*session kick* _user_
	Close the user's connections on all nodes, and those in which the user acts
	for another. The user can log in again.

	Both commands work without a majority. They name each node that does not
	answer, and the exit status is then 1.

*session trace* _user_ [*--for* _time_]
	Print the user's events on all nodes as they happen, for 10 minutes by default
	and at most an hour: logins, deliveries, requests of DAV and JMAP, and the commands
	(_C:_) and replies (_S:_) of IMAP, POP3 and ManageSieve. With *--json*, each line is
	an object as in *log search*.

	Passwords, literals, annotations and the strings of a FETCH response are left out,
	and a line is cut at 512 bytes. Of one command, 20 untagged responses a second are
	shown. A BAD appears as a _refused_ event. The exit status is 1 if a node was left
	out at the end, or lines were dropped. A cluster runs 16 traces at a time, and a
	domain 2. One ends 30 seconds after its reader has left.

*log search* [*--user* _user_] [*--address* _address_] [*--message-id* _id_] [*--folder* _folder_ [*--uid* _n_]] [*--event* _event_,...] [*--since* _time_] [*--until* _time_] [*--limit* _n_]
	Print the lines in the history of all nodes that meet all conditions, the newest
	first; see HISTORY in *murderd*(8). It needs no majority, and is itself logged.

	*--user* finds what the user has done and what was done to the user, also before a
	rename or after a removal. *--address* is a sender or recipient; without a detail
	it matches any. _folder_ is named as its owner sees it, and a shared one by its
	internal name. All names of a renamed domain match. A time is an age such as 2h, or as "2025-03-01 14:30". *--limit* is
	1,000 by default, and at most 50,000.

	With *--json*, each item of _events_ has _time_ms_, _node_, _event_, _user_ and
	_fields_. _nodes_ has the _since_ms_ from which each node has lines. The exit status
	is 1 if a node does not answer or has no history, if lines of the period are
	missing, or if there are more than 1,000 without *--limit*.

*reload*
	Read this node's configuration file and certificates again, and name the
	settings that were applied, those that need a restart, and the files of settings
	that were added, changed or removed since the last reload; see RELOADING in
	*murderd.conf*(5). The exit status is 1 if a file could not be used, or if
	*objects.key_file* has lost a key that is in use.

*config show* [_name_]
	Print this node's settings in force, or one setting or section. Secrets in
	URLs and queries are written as _\*\*\*_. With *--json*, each item of _settings_
	has _name_, _value_, _scope_ and _source_. The scope is _local_, _cluster_,
	or _all_or_none_ if the value may differ but must be set on all nodes or none. The
	source is _file_, _environment_, _option_, _default_,
	_created_level_ for a feature that an upgrade has left off, or _majority_ where
	too few nodes support this node's stricter value. _weaker_ is always false. If the
	file has changed since, _pending_ has its _value_, and _needs_ is _reload_ or
	_restart_. _problems_ lists the file's errors. _created_level_ is the feature level
	at which the cluster was created, or 0 if it has no record of that.

*stop*
	Stop the daemon cleanly.

## Nodes

Run these commands on a master (see *node enforce-roles*). Any node can drain itself,
leave, or rotate its key. Where _name_ is optional, the default is
the local node.

*token create* _name_ [*--roles* _roles_] [*--zone* _zone_] [*--weight* _n_] [*--life* _time_] [*--if-missing*]
	Print the *murderctl join* command for a new node. The token works once. It
	expires after _time_: by default 1h, at most 7d. _name_ has 1 to 63 letters,
	digits and hyphens. The local node must have *listen.cluster* set. The name of
	a running member is refused. If a node with these roles does not connect to the
	local node, the token names a master instead.

	_roles_ is a comma-separated list; the default is all three:

	- *master*: votes in the directory
	- *frontend*: serves users; other nodes admit only proxies and administrators
	- *backend*: stores mail
	- *witness*, alone: votes, serves no users, and keeps a message only until the
	  other replicas have it

	The replicas of a group are placed in different zones where possible. A _zone_
	is one word of at most 63 bytes, without commas. Nodes with a higher weight
	get more replicas; the default is 1 and the maximum 1000000.

*token list*
	List the tokens and the nodes that used them.

*join* [_address_] _token_ [*--if-missing*]
	Join a cluster. Run this on a new node, without *init*. _address_ overrides
	the member's address that the token contains. The node serves clients
	immediately and receives its share of the mail in the background.

*node list*
	List the members with their state, roles, zone, weight, version and address.
	With *--json*, _members_ is as in *status*.

*node may-stop* [_name_] [*--wait*]
	Exit with 0 if the cluster can lose the node now: each group in which it votes
	keeps a majority of voters that are healthy and have caught up, and another
	node can take over its clients and each of its protocols. If the cluster was
	built without such a spare, exit with 0 and a warning. The default is this node.

	*--wait* waits until that is so, and fails after 20 seconds without a majority.
	It takes a lease: no other node passes until this one has
	restarted, or for 30 seconds.

*node drain* [_name_] [*--no-wait*]
	Move the node's mail to other nodes. The node reports that it is not ready, but
	serves the clients that still reach it. It keeps
	the replicas that cannot be placed elsewhere. The command waits until the move
	is complete and reports what stays and why. With *--no-wait* it returns once
	the move has started.

*node undrain* [_name_]
	Let the node store mail again. This cancels *node drain* and *leave*.

*leave* [_name_] [*--no-wait*]++
*node leave* [_name_] [*--no-wait*]
	Move the node's mail and votes to other nodes, then remove it from the
	cluster. Its clients have to reconnect. The node stops and refuses to start
	again; with an empty data directory it can join as a new node.

*node replace* _old_ _new_ [*--no-wait*]
	Like *leave* _old_, but _new_ takes over the replicas of _old_. _new_ must
	already be a member. _old_ may be running or dead.

*node remove* [*--list*] [*--lose-bodies* [*--yes*]] _name_
	Remove a dead node immediately and permanently. Its replicas are rebuilt on
	other nodes. A running node is refused; use *leave* for it.

	If the node has the only copy of some bodies, the command reports how many and
	changes nothing. Try to start the node once more. Otherwise, *--lose-bodies*
	removes the node without them; it asks for the node's name as confirmation
	unless *--yes* is given. The messages stay in their mailboxes with their flags
	and the header fields that clients have seen. A client that reads one gets a
	notice that its content is lost.

	*--list* lists the affected mailboxes. Without *--lose-bodies* it is a dry run
	and removes nothing.

	The command is always refused in two cases:

	- A group would be left without a majority. Use *recover*.
	- The node has the only replica of a group. Start a node on its data
	  directory, on the same machine or another one.

	Such a group is dissolved instead if it has no users,
	shared folders or kept mail. The command names it. Its outgoing queue is lost,
	so the command exits with 1 after it has removed the node.

*node set* _name_ [*--roles* _roles_] [*--zone* _zone_] [*--weight* _n_]++
*node set-roles* _name_ _roles_
	Change the roles, zone or weight of a node; see *token create*.

*node set* _name_ *--address* _host_:_port_
	Change the address that the other nodes use to reach the node. *status --json*
	shows the address of each member.

	A single node that moves needs only a new *cluster_address*
	(*murderd.conf*(5)) and a restart: it connects to the others and stores the
	address itself. Use this command when several nodes have moved at once and
	cannot find each other. Run it on one node, once for each of the others. That
	node connects to the address immediately, even without a majority, and stores
	the address once there is a majority. If the command fails for lack of a
	majority, go on with the next node.

	A node stores its *cluster_address* at every start, so change that setting
	too.

*node enforce-roles* *strict*|*on*|*off*
	While this is on, a node without the role frontend admits only proxies and
	administrators over IMAP, and logs other users out. Nodes then connect only to
	masters, frontends to backends, and backends to those with which they share a
	mail group. *status --json* shows it as *roles_enforced*.

	*strict* includes *on*. Only masters then change members, mail groups, tokens,
	administrators and proxies. A witness can neither administer the cluster nor
	read mail, even where this page says "any node". Only *off* ends it. Roles
	are strict by default; *status --json* shows that as *roles_strict*.
	What this command sets lasts through upgrades. If *status* says that an upgrade
	waits to make the roles strict, *strict* ends that wait.

*upgrade hold*
	Keep the cluster's feature level even when all nodes run a newer release, so
	that each node can go back. Run it before the last node is upgraded. It works
	only for an upgrade from the previous release. *status --json* shows it as
	*upgrade_held*, and the *version* and *feature_level* of each member.

*upgrade finish*
	End the hold, and wait until the level has risen. Afterwards no node can go
	back. The command changes nothing if a member is unreachable or runs an older
	release than the others. It exits with 3 if the hold has ended and a group
	still lacks the new level after a minute.

	A cluster below the previous release's level serves no client until its level
	has risen; see UPGRADING in *murderd*(8). If a hold or a lost member prevents
	that, *status* names the command that ends the wait. There, *upgrade finish* goes
	on without unreachable members, which stay in the cluster.

*node promote* _name_++
*node demote* _name_
	Add or remove the role *master*.

*clock accept*
	Accept a jump of the clock. With one or two nodes, a jump or a long stop makes
	no mail expire, and *status* reports _clock_jump_. Run this only if the clock
	is right: deleted mail whose time is over by that clock is then destroyed. It
	fails if the nodes' clocks disagree.

*key rotate*
	Replace the key that the local node uses for its connections to other nodes,
	without a restart. Both keys are valid until every member has stored the new
	one on disk. If a member is unreachable or cannot write for more than 10
	seconds, the command fails and names it; fix that member and run the command
	again. Tokens that this node created earlier become invalid.

## Mail groups

*group set* _group_ [*--replicas* _n_] [*--zones* _zone_,...] [*--weight* _n_]
	Configure a mail group. _group_ is a number, *new* for the groups that will be
	created as nodes join, or *all* for both existing and new groups. Replicas are
	added and removed in the background while clients are served; *status* shows
	the progress.

	*--replicas* is *1*, *3* (the default), *5*, or *all* for a replica on every
	node that stores mail. Up to five replicas vote; the others are standbys. With
	too few nodes, a group has fewer replicas until more nodes join. Of two
	replicas only one votes, so there is no failover. With *1*, losing that node's
	disk loses the group's mail.

	*--zones* restricts the replicas to nodes in these zones; _""_ allows any
	zone. The last node in these zones can neither leave nor change its zone.

	*--weight* is the group's share of new users. The default is 1. With 0 the
	group gets no new users.

*rebalance* [*--dry-run*]
	Move users and top-level shared folders between the mail groups, eight at a
	time and as *user move* does, until each group has its weight's share of the
	bytes. Groups of weight 0 are left alone, and so are users without mailboxes.
	Then move replicas as *placement on* does, once, and wait for that.
	*--dry-run* prints the moves with their bytes and changes nothing.

	The tables show each group's users and shared folders, and each node's
	replicas, before and after.

	If the command is interrupted, the current moves finish; run it again for the
	rest. It fails if a move was rolled back, and tries no further user after 16
	such moves. It also fails if no replica could move for 30 seconds; they then
	move as soon as they can.

*placement on*
	Let replicas move by themselves, so that no zone has the majority of a group
	and disk use follows the nodes' weights and free space. This is the default,
	unless an upgrade has left it off; see _docs/upgrading.md_.

*placement off*
	Move healthy replicas only on *rebalance*, and cancel the copies that are
	under way. Failed, draining and leaving nodes are still replaced.

*placement pause*
	Begin no further moves. Those under way finish. A running *rebalance* waits,
	and a new one is refused.

*placement resume*
	End the pause.

*placement leaders* _zone_
	Let a voter in _zone_ lead each group and the directory, whenever one is
	healthy. _""_ ends the preference.

## The cluster's certificate

See _docs/certificates.md_.

*certificate install* _chain_ _key_
	Give a TLS certificate to all nodes but witnesses, without disconnecting a
	client. Both files are in PEM format, and may be the same. A key that does not
	match, and a chain that clients would refuse now, are refused. A node with
	*tls.certificate* keeps serving its own files. The command may be repeated.

	It waits up to 10 seconds for the running nodes, and then prints the same as
	*certificate show*. The exit status is 1 if one of them has not switched. Nodes
	that are down follow when they return.

*certificate show*
	Print the certificate's names, issuer, expiry and fingerprint, and what each
	node serves. With *--json*, _certificate_ is null or has _names_, _issuer_,
	_starts_ms_, _expires_ms_, _sha256_ and _source_ (_installed_ or _acme_).
	Each item of _nodes_ has a _name_ and a
	_state_: _serving_, _own_files_, _self_signed_, _missing_, _not_deleted_,
	_unreachable_ or _witness_. It may have the _expires_ms_ of the chain that the node
	presents, and a _problem_ or a _warning_ about it. The other commands add _changed_, and
	_problem_count_ for the running nodes that have not switched.

	On a node with *tls.acme.directory*, _acme_ has the _state_ (_waiting_, _ordering_
	or _off_), _next_order_ms_, the _node_ of the last attempt, and its _problem_
	if it has failed.

*certificate renew*
	Order a certificate now, as *tls.acme.directory* says, and wait for the result.
	This ends the cluster's own back-off, but not a wait that the authority has asked
	for. Each order counts against the authority's rate limits.

*certificate remove*
	Delete the certificate and its key on all nodes. Those without
	*tls.certificate* serve their self-signed certificates again. While roles are
	strict, this and *certificate renew* need a master.

## Users

A password is never an argument. *murderctl* prompts for it, or reads one line
from standard input if that is not a terminal. A password is UTF-8 of at most 1024
bytes, without control characters.

User names and domains are case-insensitive and are stored as they were added. A
new user name must follow these rules:

- It has at most 200 bytes.
- It contains none of _/ % \* ! ^_ and no control characters, including C1 and bidi
  controls.
- It has no leading or trailing spaces.
- It does not start with _-_, which marks negative rights in ACLs.
- It is not _anyone_, _anonymous_ or _group:..._, which are reserved for ACLs.
  A user may be called _owner_, but only an ACL group can share mailboxes with
  that user.

New ACL identifiers cannot have control characters or surrounding spaces either.

Names that are already stored keep working; *verify* reports those that break
these rules and exits with status 1. If two stored names differ only in case, an
exact spelling selects that user. Any other spelling selects the lower-case name,
or the older user if neither is lower-case. For such a pair, *user passwd* and
*user remove* require the exact spelling.

*user add* _name_ [*--hash* [*--scheme* _name_] | *--external*] [*--no-mailbox*] [*--full-name* _text_] [*--protocols* _list_] [*--quota* _size_] [*--quota-messages* _n_] [*--if-missing*]
	Create a user with a password, an INBOX and the *default_folders* of
	*murderd.conf*(5). The options for the full name, protocols and quota are those of *user set*.

	*--hash* reads a password hash instead of the password. The first login
	replaces it by SCRAM keys. These are accepted:

	- The crypt formats $1$, $2a$, $2b$, $2y$, $5$, $6$, $7$, $y$, $gy$ and DES,
	  alone or after a scheme such as {CRYPT} or {SHA512-CRYPT}
	- {ARGON2}, {ARGON2I} and {ARGON2ID}
	- {SHA}, {SHA256}, {SHA384}, {SHA512}, {MD5}, their salted forms {SSHA} to
	  {SMD5}, {PLAIN-MD5} and {LDAP-MD5}, each also with .HEX or .B64
	- {SCRAM-SHA-256} and {PLAIN}
	- $bcrypt-sha256$, and PBKDF2 as Dovecot, OpenLDAP,
	  389 DS, Passlib and Django write it

	*--scheme* names the scheme of a hash that has none; the default is CRYPT.

	*--external* stores no password: the user logs in through an account source or OAuth.

	*--no-mailbox* creates an account without an INBOX, for example for the
	servers of a murder. Over IMAP it sees only what others share with it. SELECT
	INBOX and deliveries to it are refused. The mailbox _user.name_ may exist on
	another server of the murder; if it exists nowhere, *mailbox create* creates
	it here.

*user passwd* _name_ [*--hash* [*--scheme* _name_] | *--external*]
	Set a new password and close the user's connections on all nodes. The options
	are those of *user add*.

*user import* _file_ [*--dry-run*] [*--format* *passwd-file*|*shadow*|*csv*|*pipe*] [*--columns* _title_=_role_,...] [*--quota-unit* _unit_] [*--scheme* _name_] [*--update*] [*--yes*]
	Create the users of a Dovecot passwd-file, a *shadow*(5) file, a CSV file or
	lines of _name_|_hash_ (*pipe*), with their passwords.
	_file_ may be - for standard input. Each bad line is
	named on standard error and makes the exit status 1; the other lines are
	imported. Users who exist are left alone, so the command can be repeated.

	A passwd-file also gives quotas. With _nologin_ or a locked hash, the user gets
	mail and cannot log in. Lines with _allow_nets_, or a field that changes the name,
	are refused. From a shadow file, expired accounts are added as disabled; root and
	accounts without a password are skipped. A password that is past its inactivity period
	does not log in.

	CSV needs a header with the column _user_, and may have _domain_, _password_,
	_hash_, _quota_, _enabled_ and _nologin_. With *--format csv* and no header, the
	columns are name, password and quota. An ambiguous column is refused by name.
	*--columns* gives columns one of those roles, or _messages_ (a quota),
	_disabled_, _canlogin_ or _ignore_. *--quota-unit* (B, K, M or G) is the unit of
	quotas that have none; without it they are bytes, and 1 to 65535 are refused.

	NULL means that there is no password. A password that may be a hash or a
	placeholder is refused, unless it follows {PLAIN} or *--scheme* is given.

	A line is also refused for an empty _enabled_, or for an unused column that may
	be a domain, a lock, an expiry date or part of a hash. The password _\*_, _!_
	or _\*LK\*_ locks the user. CSV may have commas, semicolons or tabs.

	*--dry-run* checks the file and changes nothing. *--scheme* is that of *user
	add*; it applies to all passwords in a CSV file. *--update* sets the passwords
	and quotas of users who exist, and locks those whom the file locks. While
	there is a default backend, adding users needs *--yes*, as they would no
	longer see their mail there; *--update* alone skips them.

*user set* _name_ [*--disable* | *--enable*] [*--no-login* | *--login*] [*--backend* _backend_ [*--yes*] | *--local*] [*--proxy* | *--no-proxy*] [*--admin* | *--no-admin*] [*--wake*] [*--reset-identity*] [*--send-limit* _n_] [*--full-name* _text_] [*--protocols* _list_] [*--quota* _size_] [*--quota-messages* _n_]
	Change where a user's mail is, or the user's quota or privileges. No mail is copied.

	*--disable* closes the user's connections on all nodes. Logins are refused, and
	so is new mail, with "550 5.2.1". Stored mail is kept, and the user's outgoing queue
	waits. *--enable* undoes it.

	*--no-login* does the same, but mail still arrives, and an administrator can
	log in for the user. *--login* undoes it.

	*--send-limit* sets the most recipients in each clock hour: a number, _none_ or
	_default_, which is 500. SMTP, JMAP and invitations share one count. Redirects,
	replies and notifications share a second. Above the limit mail waits. Only an
	administrator of the cluster may raise it.

	*--wake* makes a dormant account active. An account is dormant after an undelete or a
	restore, or when its user has left the account source. It then has no login and no
	administrator rights, and sends no mail. A user who has the name in the source again
	gets the account and its mail. If there is none, the account needs *--no-login* or a
	password of its own.

	*--reset-identity* gives the account and its mail to the user who now has its
	name in the account source, after the id there has changed or the account was
	reserved.

	*--full-name* sets the user's full name; an empty text removes it.
	*--protocols* lists what the user may log in to, separated by commas: _imap_,
	_pop3_, _smtp_, _sieve_, _dav_, _account_, _all_ or _none_. If every item starts
	with + or -, the others stay as they are. Connections of a protocol that is
	turned off are closed. JMAP counts as _imap_, and sends as _smtp_.

	*--backend* says that the mail is on a foreign backend. An unknown user is
	created, without a password or mailboxes. If the user has mail in this
	cluster, the command needs *--yes*; that mail is kept, but the user no longer
	sees it. A node without a replica of the user's group cannot count the mail,
	and warns instead. *--local* ends the assignment, and creates an INBOX if
	there is none.

	*--proxy* and *--admin* let the user log in for other users. *--no-proxy*
	and *--no-admin* revoke that. An administrator can also manage all mailboxes
	over IMAP, as _user/NAME_.

	*--quota* limits the total size of the user's mail, and *--quota-messages* the
	number of messages. _size_ has a unit (K, M, G or T; powers of 1024) and may
	have a fraction, as in _1.5G_. For either option, _none_ or _0_ is no limit,
	and _default_ is the value of *quota default*.

*user show* _name_
	Show a user's state, location, aliases, ACL groups, size and last login. Logins
	are recorded at most once an hour. The exit status is 1 if the size cannot be read.

	JSON keys: *name*, *full_name*, *protocols*, *disabled_protocols*, *app_passwords*,
	*two_factor*, *recovery_codes* (the number of unused ones),
	*former_name*, *enabled*, *no_login*, *locked*, *dormant*, *proxy*, *admin*, *admin_of*,
	*send_limit*, *sent_this_hour*, *forwarded_this_hour*, *forwards* (with an active script),
	*password* (_keys_, _learned_, _hash_ or _none_),
	*binding* to an id in an account source (_bound_, _reserved_ or _none_),
	*aliases*, *acl_groups*, *senders*, *sends_as*, *local*, *backend*, *migrating*, *group*, *nodes*,
	*mailboxes*, *messages*, *bytes*, *limit_messages*, *limit_bytes* and
	*last_login* (seconds since 1970). What is unknown or not set is null.
	*has_account* is false for a user of a source who has no account yet.

*user lock* _name_
	Stop a stolen account. Its sessions end on all nodes and, through *listen.policy*,
	at the MTA. Logins are refused, also by a proxy or an application password, and its
	calendar links stop. Its outgoing mail waits, and does not expire. Mail still
	arrives, even if a script only redirects it. An administrator can log in for the user.

	It lists what a thief may have left, up to 200 items of each kind, and may be
	repeated. The exit status is 1 if a node or a mail group does not answer, if a message
	is being sent, or if the user's mail is on a foreign backend. The user is locked then too.

	JSON keys: *script*, *forwards*, *vacation*, *shares*, *delegates*, *links*, *send_as*,
	*app_passwords*, *unlisted*, *two_factor*, *queue* and *missing*.

*user unlock* _name_ [*--revoke* _list_] [*--dry-run*] [*--yes*]
	End a lock, and list what stays. Mail that has waited is sent. If something cannot
	be revoked, the user stays locked. The _list_ is _all_, _none_, or some of these with commas:

	- _forwards_: deactivates the active script if it redirects or notifies. It stays stored.
	- _vacation_: as *vacation off*.
	- _shares_: all rights of others in the user's folders, calendars and address books.
	- _delegates_: the user's calendar delegates.
	- _links_: the links of published calendars.
	- _send-as_: the right of others to send as the user.
	- _app-passwords_: all application passwords.
	- _queue_: as *queue remove --user*.

*user test* _name_
	Look a name or an address up as a login and as a recipient, and show each step:
	in the cluster and in each account source. No password is checked, no backend is asked
	and no account is created. The exit status is 1 if a lookup fails, or if the name
	can neither log in nor get mail.

	JSON keys: *name*, *failed*, *login* and *mail*. The last two have *steps*,
	*users* and *result*: _found_, _passed_on_ (to a backend or a shared folder),
	_unknown_, _refused_ or _unavailable_. *login* also has the *groups* from LDAP.

*user rename* _name_ _new-name_ [*--keep-address*]
	Rename a user and close the user's connections. The password, mailboxes, UIDs,
	subscriptions, rights, aliases and ACL groups stay with the user.
	*--keep-address* makes the old name an alias, until an account source gives
	that name to another person. A user who has mail on a foreign
	backend, or is being moved, cannot be renamed. The command also succeeds if the
	cluster has already followed this rename in an account source.

*user list* [*--sizes*] [*--sort* _column_] [*--reverse*] [_filters_]
	List the users with their last login, which is recorded at most once an hour.
	SMTP AUTH is not recorded for a user whom *sql.user_query* does not find.
	The columns for *--sort* are _name_, which is the default, _last-login_, _size_ and
	_mailboxes_. These options select users:

	- *--domain* _domain_, and *--search* _text_ in the name or the full name
	- *--unused-since* _time_: without a login since a date, or within an age such as
	  180d. That includes users who have never logged in, who may be new.
	- *--larger* _size_: with more mail than that
	- *--gone*: whose user is in no account source
	- *--held*: who wait for your decision
	- *--on-hold*: whose mail *user hold* keeps

	*--sizes* adds the size of each user's mail, as do *--larger* and *--sort size*. If a
	mail group is then unavailable, its users are listed without a size, and the exit
	status is 1. Mail on a foreign backend has no size.

	In JSON, as in *user show*, a gone or held account has *source_state* (_gone_,
	_replaced_ or _renamed_), *source_since*, *shares_hidden*, and for _renamed_
	the possible new name in *source_name*.

*source users*
	List the users of LDAP, *sql.iterate_query* and the passwd-file, with or without
	an account. It fails if a source cannot list its users. A command that changes
	one of them creates the account, except for a dry run, *user remove* and
	*user rename*.

*source reconcile* [*--accept*]
	Compare the accounts with their sources now: follow renames, and mark accounts
	as gone or held. The cluster also does this by itself. If many users are missing
	at once, it fails and marks none, unless you pass *--accept*.

	JSON keys: *accounts*, *renamed*, *retired*, and the totals *gone* and *held*,
	which *status* has in *accounts*.

*user move* _name_ _group_ [*--no-wait*]
	Move a user's mailboxes to another mail group, including the deleted ones
	that are still kept. Connections stay open. UIDs, UIDVALIDITY, MODSEQ, ids
	and flags are kept. Writes pause once, for less than a second on a healthy
	cluster.

	The move goes on if the command is interrupted or a node fails. *status*
	shows its progress (*user_moves* in JSON). It is rolled back if the target
	group is full, or after 10 minutes of failures. To cancel it, name the group
	that the user is still in. *--no-wait* returns once the move has started.

	Neither this command nor *rebalance* moves mail to a group that has fewer copies
	than its present one, unless that group is set to one replica; *rebalance* only
	if all are.

*user hold* _name_ [*--reason* _text_] [*--limit* _size_] [*--end*]
	Keep all of the user's mail, events and cards, also what is deleted or overwritten.
	*message search*, *message fetch*, *export* and *backup* include it, marked as *held*:
	_expunged_, or _deleted_ with its folder. Search and fetch leave out events and cards.
	*mailbox purge*, *message unexpunge --purge* and *--no-keep* name what is on hold,
	do the rest, and exit with 1. The user cannot be removed or put on a foreign backend.

	Deletions are refused above _size_ of mail that was deleted during the hold. The
	default is 8 times the quota, and at least 10G. Repeating the command changes only
	what is given. *--end* ends the hold; the ordinary periods then apply from the time of
	each deletion.

	The exit status is 1 if the user's mail group has not confirmed the change within a
	minute, or if the purge of a folder had already begun. JSON key, as in *user show*:
	*hold*, with *since*, *by*, *reason*, *bytes* and *limit_bytes*.

	A *restore* that adds the user restores the hold, and its mail as deleted folders whose
	names begin with _Held-_. A user who exists gets that mail only while on hold.
	With both *--into* and *--to*, they become subfolders instead.

*user remove* _name_ [*--yes*]
	Remove a user with all mailboxes and close the user's connections. The mail
	stays on disk for *store.keep_deleted*; see *mailbox deleted*. An account without
	an INBOX in this cluster is not kept. The question names the aliases and ACL groups
	that end with this member.

*user erase* _name_ [*--id* _n_] [*--no-wait*] [*--dry-run*] [*--yes*]
	Erase a present or removed user: the mail, calendars, queue and account leave
	the files and the history of every node, and the bucket. Backups record the
	erasure, and *restore* leaves the user out. It cannot be undone. A user who is
	on hold, on a foreign backend or in a migration is refused. *--id* chooses
	among several users who have had the name. A cluster records up to 100,000
	erasures.

	The command waits while nodes work on it, for at most ten minutes a step, and
	then reports. The cluster finishes by itself, and repeating the command only
	reports. The exit status is 1 while *left* is not empty, except with
	*--no-wait*.

	JSON keys: *name*, *id*, *time_ms*, *left* and *outside*. Each item of the
	last two has *kind* and *text*, and may have *node*, *until_ms* or *count*.
	The cluster has still to remove what is *left*: _rows_, _node_, _bucket_, or
	_backup_ if no snapshot has recorded the erasure. It cannot remove what is
	*outside*: _shared_ (messages that others had too when the erasure began),
	_snapshots_, _offsite_, _versions_, _former_bucket_, _former_prefixes_,
	_old_server_, _removed_nodes_, _source_, _others_ (their own data) and
	_system_.

*user erasures*
	List the erased users, unfinished ones first. JSON key: *erasures*, each as
	above.

*app-password add* _user_ _label_ [*--protocols* _list_] [*--if-missing*]
	Create an application password and print it. It cannot be shown again. It works
	with PLAIN and LOGIN for _imap_, _pop3_, _smtp_, _sieve_ and _dav_, or for those
	listed. JSON keys: *label*, *protocols*, *password*.

*app-password list* _user_
	List them. JSON key: *app_passwords*, each with *label*, *protocols*, *created*
	and *last_used* (Unix seconds or null; recorded at most once an hour).

*app-password remove* _user_ [_label_] [*--all*]
	Revoke one, and close its connections on all nodes. *--all* revokes all, and
	signs the user out of the account page.

*two-factor reset* _user_
	Turn off two-factor login for a user who has lost the device and the recovery
	codes, or whose secret is lost. The password alone then opens the account. The user's sessions of the
	account page and the administrator's page end; application passwords stay.

*vacation set* _user_ _text_ [*--subject* _text_] [*--first-day* _date_] [*--last-day* _date_]
	Turn on the vacation reply of the account page. The user's Sieve scripts stay as
	they are. A _date_ is YYYY-MM-DD, in the time zone of the delivering node. Needs
	*smtp.relay*.

*vacation show* _user_
	Show that reply. JSON keys: *enabled*, *subject*, *text*, *first_day*, *last_day*,
	*state* (off, planned, on or ended), *begins_ms*, *ends_ms*, *has_html*.

*vacation off* _user_
	Turn it off, and keep its text.

*quota list* [_name_] [*--over* _percent_] [*--full*] [*--domain* _domain_] [*--search* _text_] [*--sort* _column_] [*--reverse*]
	Show the usage and the limits of one user, or of all users with mailboxes in
	this cluster. *--over* shows only those who have used at least _percent_ of a
	limit, and *--full* those who have used 99 % or whose domain is full. *--domain* and
	*--search* are as for *user list*. The columns for *--sort* are _name_, _size_,
	_messages_ and _percent_. The exit status is 1 if a user's mail group is unavailable. In JSON,
	null stands for no limit, or for an unknown usage.

*quota default* [_size_] [*--messages* _n_]
	Show or set the limits of all users who have none of their own, including
	existing users. _none_ removes a limit.

*quota domain* [_domain_ [_size_]] [*--messages* _n_]
	Show or set the limits on the sum of a domain's users and shared folders.
	_none_ removes a limit. Without _domain_, list all domains that have one.

*quota shared* _folder_ [_size_] [*--messages* _n_]
	The same for a top-level shared folder with all folders below it.

*explain* _user_ [_mailbox_]
	Show where a user is stored. _user_ may also be an alias or a mail address.
	With _mailbox_, show where that is stored, why each entry of its ACL applies to
	the user or not, and the resulting rights. Give the name that the user's client
	shows, an internal name, or _user/NAME/FOLDER_.

## Aliases, ACL groups and domains

Names are stored in lower case. An alias or a
group exists while it has members, and a list until it is removed.

*alias add* [*--folder* _folder_] [*--list*] [*--from* _who_] [*--force*] _alias_ [_member_...]
	Deliver the mail for _alias_ to these members, too. _alias_ is an address; a name
	without a domain, which is valid in all domains; or _@DOMAIN_, which gets the
	domain's mail for unknown addresses.

	_alias_ cannot be the name of a user. For a new alias the account sources are
	asked too, and the command fails while one is down. *--force* skips that: a user
	of that name who has no account yet then loses the mail and cannot log in.

	A _member_ is a user, another alias, _group:GROUP_, or an address in a domain
	that is not this cluster's, which gives a warning. *--folder* adds a shared
	folder, which needs no right in its ACL and may be renamed. *alias add* _@OLD_
	_@NEW_ makes an alias domain: _NAME@OLD_ is delivered as _NAME@NEW_.
	*--list* and *--from* are as for *alias set*.

*alias set* [*--list* | *--no-list*] [*--from* _who_] [*--not-from* _who_] _alias_
	*--list* makes the alias a list. That has up to 50,000 members, who cannot send
	as it, and takes mail only from its posters. Only a list can include a list.
	*--no-list* opens one of at most 100 members to anyone, and forgets its posters.

	*--from* adds a poster and *--not-from* removes one: a user, _group:GROUP_, an
	address, _@DOMAIN_ or _anyone_. It is compared with the envelope's sender. A user
	also counts with a detail, an alias domain, or an alias that has no other member.
	Only _anyone_ includes the empty sender.

*alias remove* [*--folder* _folder_] _alias_ [_member_...]
	Remove these members from the alias, or else the whole alias.

*alias list* [_alias_]
	List the aliases with their members. In JSON, those that are not *users* are in
	*aliases*, *groups*, *outside* and *folders*. A list has *list* and *posters*.
	*hidden_by* names a user who has the alias's name and takes its mail.

*send-as add* _user_ _sender_...
	Let each _sender_, a user or _group:GROUP_, send from the name of _user_ and from
	aliases that have no other member. The right is not passed on. It follows
	renames, pauses while _user_ is disabled, and ends when either user is removed.

*send-as remove* _user_ _sender_...
	Undo *send-as add*.

*acl-group add* _group_ _user_...
	Give these users the rights that ACLs give to _group:GROUP_.

*acl-group remove* _group_ [_user_...]
	Remove these users from the group, or all. ACL entries for the group stay.

*acl-group list* [_group_]
	List the groups with their members.

*domain add* _domain_ [*--if-missing*]
	Separate a domain from the others. Rights of _anyone_ no longer cross its
	border. Its mail no longer goes to users without a domain, unless it is the
	*default_domain* or is in *lmtp.domains*.

*domain remove* _domain_
	Undo *domain add* and *domain grant*. The domain's users and aliases stay.

*domain rename* _domain_ _new-name_
	Give a domain a new name, which need not be added. Its users, aliases, groups,
	shared folders, rights, subscriptions, quota, administrators, API tokens, catch-all and
	alias domains move. No mail is copied or refused. The users' connections are closed, and
	until the end they may not see some shared folders. It needs a master.

	The old name becomes an alias domain that also serves logins and the URLs of calendars.
	*alias remove* @_domain_ ends that. An old name that was added stays added.

	The command waits for the end. If it is interrupted, the cluster goes on; *status* shows
	that, and the same command waits again. It lists what cannot be renamed yet, and the exit
	status is then 1: a user whom an account source still has under the old name, a name that
	is taken, or a user who is being moved. The *default_domain* waits until you have
	changed that setting and restarted the nodes.

	It refuses a new name that is in use, a domain with mail on a foreign backend, a cluster
	with a default backend, and a second rename at the same time. If *lmtp.domains* lists
	the old name, it must list the new one. A user who is undeleted or restored later
	has the old name, until you run the command again.

*domain grant* _domain_ _user_...
	Make these users administrators of an added domain. They can manage its users
	and mailboxes over IMAP, and log in for its ordinary users.

*domain revoke* _domain_ _user_...
	Undo *domain grant*.

*domain list*
	List the added domains with their administrators, or with their new names.

## Mailboxes

Mailboxes are given by their internal names, which the log also uses. Components
are joined by dots: _user.jane_ is the INBOX of jane, _user.jane.Sent_ is one of
her folders, and _shared.news_ is a shared mailbox.

A folder name can contain any character except control characters; _/_ is allowed
only as the separator. In internal names, as in MUPDATE, a _._ in a folder name is
written _^_, a _^_ is written _%5E_ and a _!_ is written _%21_. An internal name
has at most 490 bytes. Output
shows control characters as _\\xNN_.

Every *mailbox* command also accepts *--user* _user_. Names are then written as
that user's clients show them, in UTF-8, and lists show only that user's
mailboxes:

```
murderctl mailbox create --user first.last@example.org Lists/Debian
```

Without *--user*, a mailbox name that equals a user name is refused, unless a
shared mailbox of that name exists.

*mailbox list* [_prefix_]
	List the mailboxes whose names start with _prefix_, including quarantined
	ones.

*mailbox sizes* [*--user* _name_ | *--all*] [_folder_]
	Show the number of messages in each folder, and their size. _folder_ is like
	*--mailbox* of *message search*.

*mailbox create* _name_ [*--if-missing*]
	Create a mailbox. A new shared tree has an empty ACL; grant rights with
	*mailbox acl*. A subfolder gets a copy of its parent's ACL. A shared folder of a
	domain is named like _example.org!news_.

*mailbox delete* _name_
	Delete a mailbox. As with IMAP DELETE, its mail stays on disk for
	*store.keep_deleted* (*murderd.conf*(5)), seven days by default.

*mailbox deleted* [*--removed-users*] [*--sort* _column_] [*--reverse*] [_prefix_]
	List the deleted mailboxes whose mail is still kept, each with its id, the
	time of deletion, the time of expiry, the message count and the size. The JSON
	also has _deleted_by_, _deleted_via_ and _deleted_from_, if they were recorded.
	*--removed-users* lists only the INBOX of each removed user, without sizes.
	*--sort* takes *id* or *deleted*.

*mailbox undelete* [*--id* _n_] [*--subfolders*] [*--with-credentials*|*--no-password*] [_name_ [_new-name_]]
	Restore the most recently deleted mailbox called _name_, or the one with id
	_n_. If the name is in use, give a _new-name_: a folder of any user, or a shared
	mailbox.

	*--subfolders* also restores the last deletion of each mail folder below it,
	even if the mailbox itself was not deleted. It lists those that stay deleted:
	their name is in use, or they may have belonged to another user of the same name.

	Messages, flags and dates are restored, and a user's folder is subscribed for its owner. The
	UIDVALIDITY is new. If the mailbox returns to its original tree,
	it also gets back its special use and its ACL, except the entries of users and
	groups that have been removed since. In another shared tree its ACL is empty;
	grant rights with *mailbox acl*. A meeting that is in another of the
	user's calendars by now becomes a deleted entry, and is listed.

	Undeleting the INBOX of a removed user, such as _user.jane_, also restores the
	folders that were removed with it, and the account. So does *--user* without a
	_name_, for the user of that name who was removed last. The account is dormant (see
	*user set --wake*), and lacks its passwords, administrator and proxy rights and
	MUPDATE grant, unless *--with-credentials* is given. What cannot return is listed; in JSON, as
	_not_restored_. A user whom an early release has removed may get only the
	folders back, and these may be named _recovered-_ followed by a number.

	The exit status is 1, and _incomplete_ in JSON is 1, if anything was left out
	or the command stopped waiting for the mail. What has returned stays.

*mailbox purge* _name_ | *--id* _n_ | *--all*
	Destroy the mail of deleted mailboxes now and free its disk space. This cannot
	be undone. The other nodes free their space within seconds, and all wipe the
	text from their files later; see *sweep*. The exit status
	is 1 if the command stopped waiting before all mail was destroyed.

	_name_ selects all deleted mailboxes of that name; the INBOX of a removed user
	includes its folders. *--id* selects one mailbox. *--all* selects all, or with
	*--user* all of that user.

	Otherwise, in these three commands, *--user* means the person who has the name now, and
	never selects the mailboxes of an earlier user of that name. To give those to
	the present user, leave out *--user* and give a _new-name_.

*message unexpunge* [*--user* _name_ | *--all*] [*--mailbox* _name_] [*--since* _time_] [*--until* _time_] [*--cause* _cause_,...] [*--id* _ids_] [*--pull* _id_] [*--list* | *--pulls* | *--purge*]
	Bring back messages that are kept by *store.keep_removed* or *store.keep_expunged*. They
	return to their mailboxes with their dates and flags, without \\Deleted, and
	with new UIDs. The quota does not stop them. It is safe to repeat.

	*--user* selects all of a user's folders. *--mailbox* selects one of them, or
	without *--user* a mailbox by its internal name. *--since* selects by the time
	of the expunge: an age such as _2h_, or _YYYY-MM-DD_ with an optional
	_HH:MM_[_:SS_], in local time unless it ends with _Z_. *--id* selects messages
	of *--mailbox* by the ids that *--list* shows, such as _3,10:20_.

	*--until* ends the time range. *--cause* selects by who expunged the messages:
	*expiry*, *admin* or *client*. Without *store.keep_removed* it is always *client*.

	*--all* selects all users and shared folders.
	*--mailbox* is then as for *message search*. A folder or group that cannot be done is
	named, the others are still done, and the exit status is 1.

	*--pull* selects what one run of *message expunge* has removed, by default in all
	folders. *--pulls* lists the runs whose messages are still kept, newest first.

	*--list* describes up to 10,000 messages and changes nothing. *--purge*
	destroys the messages instead.

*mailbox rename* _name_ _new-name_
	Rename a mailbox and all mailboxes below it. They keep their ACLs. In another
	tree, the entries for _owner_ and _anyone_ can change; see IMAP in *murderd*(8).

*mailbox acl* _name_ [_identifier_ [_rights_]]
	Show the access control list (ACL), or set the rights of _identifier_
	(RFC 4314). Without _rights_, the entry of _identifier_ is removed.

*mailbox seen* _name_ [*shared*|*private*]
	Show or set whether the users of a mailbox share one \\Seen flag, which starts
	as the owner's. The default is *private*. The exit
	status is 1 if the change must wait for the mail group.

*mailbox subscribe* _name_ [_user_...] [*--group* _group_] [*--all*] [*--subfolders*]
	Subscribe a folder for these users, for the members of an ACL group, or for all users.
	Only those with the right _l_ get it. If a named user lacks that right, or a user's
	subscriptions are full or on a foreign backend, the user is listed and the exit status
	is 1. Users can unsubscribe, and those who get the right later need another run.

*mailbox unsubscribe* _name_ [_user_...] [*--group* _group_] [*--all*] [*--subfolders*]
	Undo that. The folder need not exist any more.

*mailbox shares* _user_
	List the shared folders and other users' folders that the user may list, and whether
	each is subscribed.

*mailbox quarantine* _name_
	Hide a mailbox from clients, from delivery and from Cyrus servers, without
	deleting anything. Its name stays in use.
	Mail for a quarantined INBOX gets a temporary error, so the sender
	retries. Mailboxes below it are not affected. *mailbox delete* still works on
	it.

*mailbox release* _name_
	Return a quarantined mailbox to service, unchanged.

## Messages

These commands work on any node, and ignore ACLs. Each
takes *--user* _name_ for a user's own folders, or *--all* for those of all users
and the shared ones. *--mailbox* _folder_ narrows that to a name, a pattern with
\* or %, or a special use such as \\Junk, in each user's folders. Alone, it takes
an internal name.

_search_ has the keys of IMAP SEARCH. Each argument is one word, and none may be
empty. A single argument is a whole search.

If some folders fail, the first 100 are named and the exit status is 1, or 3 if
the outcome of a change is unknown. The JSON has *count*, *folders*,
*incomplete* and *failures*.

_$_ and THREADID are refused. UNSEEN is that of the folder's owner.

*message search* [*--user* _name_ | *--all*] [*--mailbox* _folder_] [*--uids*] _search_...
	List the matching messages, or with *--uids* only the UIDs in each folder.

*message fetch* [*--user* _name_ | *--all*] [*--mailbox* _folder_] [*--output* _dir_] _search_...
	Write the messages to standard output, and a line about each to standard
	error. Control characters are escaped on a terminal. *--output* writes a new
	file for each message instead. The JSON has *pieces* with *offset* and *base64*.

*message move* [*--user* _name_ | *--all*] [*--mailbox* _folder_] *--to* _folder_ [*--dry-run*] [*--yes*] _search_...
	Count the messages, ask, and move them to an existing folder of each user,
	given by name or special use. Without *--user* and *--all*, _folder_ is an
	internal name.

*message expunge* [*--user* _name_ | *--all*] [*--mailbox* _folder_] [*--except* _key_,...] [*--no-keep*] [*--dry-run*] [*--yes*] _search_...
	Count the messages, ask, and remove them. Except with *--no-keep*, they are kept
	for the longer of *store.keep_removed* and *store.keep_expunged*. With it, the
	nodes wipe them from their files; see *sweep*.
	For kept messages, standard error gets the id for *message unexpunge --pull*; the JSON has it as _pull_.
	*--except* leaves out matches, by the _key_ in the JSON of *message search*.
	Like *message move*, it refuses a search with sequence numbers or "\*".

*message expire* [*--user* _name_ | *--all*] [*--mailbox* _folder_] [*--no-keep*] [*--dry-run*] [*--yes*]
	The same for the messages that have expired by the rules of a majority of the
	backends. A warning says if this node's rules reach further. See
	EXPIRY in *murderd.conf*(5).

## Importing mail

*import* *--user* _user_ [*--folder* _folder_] [_option_...] _path_...++
*import* [_option_...] _mailbox_ _path_...
	Import mail from files into the user's INBOX, into _folder_, or into
	_mailbox_. Folders of the source are created below it, with their flags,
	keywords, dates and subscriptions. Line endings are converted to CRLF.

	Only messages that the mailbox lacks are added, so an import can be repeated
	or resumed. Two identical messages in the source are imported as two. The
	flags of messages that are already present do not change.

	The command ends with a table that counts, for each folder, the messages that
	were imported, already present or skipped, with the reason. If a skipped file
	might be mail, it is named and the exit status is 1.

	The UIDs and the UIDVALIDITY of a Maildir with a UID list, or of a Cyrus
	mailbox, are kept if the target mailbox is new or has never had a message.
	Such a folder's messages appear when it is complete. A later import of the
	same source keeps the UIDs that are not below the mailbox's UIDNEXT. Other
	messages get new UIDs, with a warning. With *--json*, a folder whose source
	has UIDs has the keys *uids_kept*, *renumbered* and *uid_conflicts*, and
	*uids_lost* if there is a reason to give.

	With *--user* and without *--folder*, a _path_ such as _/var/vmail_ or
	_/var/mail_ is refused if it contains both a directory or an mbox named after
	the user and the mail of others.

	A shared mailbox that an import creates has an empty ACL; grant rights with
	*mailbox acl*.

The format of each _path_ is detected from its content:

Maildir
	The Maildir++ or the directory layout; messages may be compressed. The date of
	a message is the date of its file. Messages are imported in the order of the
	server's UID list or, without one, in order of arrival. Keywords are read from
	the files of Dovecot and Courier. Copy a Maildir with *cp -a* or *rsync -a*,
	which keep the dates.

mbox
	Single files or directories of them. Flags are read from Status, X-Status,
	X-Keywords, X-Mozilla-Status and X-Evolution. These fields are removed, as are
	Content-Length and X-UID. Flags are also read from X-Gmail-Labels; other Gmail
	labels become keywords. A date without a time zone is local time in a file
	written by Dovecot or UW-IMAP, and UTC otherwise.

Cyrus spool
	Directories may be named by mailbox name or by id. To import subscriptions,
	add the Cyrus configuration directory as another _path_.

Message files
	One message per file. Directories become folders. Flags are read from the
	_.mh\_sequences_ of an MH folder and from Apple Mail's _.emlx_ files. A
	_.partial.emlx_ file lacks its attachments and is skipped.

Dovecot sdbox and mdbox
	Not supported. Convert them first with *doveadm backup -u* _user_
	*maildir:*_directory_.

Archives
	tar, zip and 7z archives of the above, and files compressed with gzip, bzip2,
	xz, zstd or lz4. They are unpacked in *TMPDIR* (default _/var/tmp_), which
	needs enough space for their content.

The options of *import* are:

*--dry-run*
	Print the table and change nothing.

*--owner* _name_
	Select the user or shared folder in a Cyrus spool that has several. The
	default is the user who receives the mail.

*--no-folders*
	Import into one mailbox only. The folders of a Maildir or a spool are skipped;
	all other files go into that mailbox.

*--reuse-uidvalidity*
	Keep a folder's UIDVALIDITY even if a deleted or renamed mailbox had the same
	name and value. This is safe if no mail was added to that mailbox here.

*--uidl-format* _format_
	The old server's format of POP3 UIDLs, in the notation of Dovecot's
	_pop3_uidl_format_, for an import into the INBOX of *--user*. The default is
	that of Dovecot or Cyrus. With this option, the exit status is 1 if the UIDLs
	cannot be kept. See _docs/pop3.md_.

*-f*, *--format* _format_
	*message* stores each file as one message, all in one mailbox. *mbox* and
	*tar* refuse files of other formats. *maildir* is the same as no *--format*.

## Calendars and address books

Each *calendar* command has an *addressbook*
command with the same arguments. Every user has a calendar and an address book
named _Default_. _docs/calendars.md_ has examples.

*calendar list* _user_++
*addressbook list* _user_
	List the user's own collections: name, title, and who has access.

*calendar create* [*--title* _text_] [*--color* _#rrggbb_] _user_ _name_ [*--if-missing*]++
*addressbook create* [*--title* _text_] _user_ _name_ [*--if-missing*]
	Create one. _name_ becomes part of its URL and cannot contain */* or *~*.

*calendar delete* _user_ _name_++
*addressbook delete* _user_ _name_
	Delete one. It stays on disk for *store.keep_deleted*, like a mailbox.

*calendar share* _user_ _name_ _who_ _access_++
*addressbook share* _user_ _name_ _who_ _access_
	Give access to a user, to *group:*_name_ or to *anyone*. _access_ is *read*,
	*write*, *admin* (may also change who has access) or, for calendars,
	*free-busy* (sees only when the owner is busy).

*calendar unshare* _user_ _name_ _who_++
*addressbook unshare* _user_ _name_ _who_
	Remove that entry. Access through a group remains.

*calendar type* _user_ [*person* | *room* | *resource*]
	Show or set what the user is. A room or resource accepts invitations when it
	is free, and declines the others.

*calendar delegate* _user_ _who_ *read*|*write*++
*calendar undelegate* _user_ _who_
	Give a user or a group access to all calendars of _user_, or end it.

*calendar delegates* _user_
	List the delegates of _user_, and those for whom _user_ is one.

*calendar publish* _user_ _name_++
*calendar unpublish* _user_ _name_
	Make a secret link with which anyone can read the calendar, or revoke it.
	The link's path is printed only once, and replaces the earlier link. Backups
	do not contain links.

*calendar deleted* _user_ _name_ [*--since* _time_]++
*addressbook deleted* _user_ _name_ [*--since* _time_]
	List the deleted entries, which are kept for *store.keep_deleted*. _time_ is
	as for *message unexpunge*.

*calendar undelete* _user_ _name_ [_entry_] [*--since* _time_] [*--all*]++
*addressbook undelete* _user_ _name_ [_entry_] [*--since* _time_] [*--all*]
	Bring back one entry, those deleted since _time_, or all, within the user's
	quota. An entry whose name or UID is in use again is skipped, and the exit
	status is then 1. So is a meeting that is in another of the user's calendars.
	A meeting that is not over sends its invitations or its answer again.

*import* *--user* _user_ [*--calendar* _name_] [*--addressbook* _name_] [*--update*] [*--dry-run*] _path_...
	Import _.ics_ and _.vcf_ files, and folders and archives of them. If the
	paths also have mail, give one of the first two options, or *--format* with
	*ics*, *vcf* or *dav* (both).

	Without a _name_, a file that is given as _path_ goes into _Default_. Within
	a folder or an archive, a file with several objects becomes a collection of
	its own, as does a folder with a file for each object. Missing collections
	are created.

	An object whose UID the collection has is left as it is, or replaced with
	*--update*. An invalid object, or a second one with the same UID,
	is reported with its file and line, the others
	are imported, and the exit status is 1. *--dry-run* only checks and counts.

*export* *--user* _user_ [*--calendar* _name_ | *--addressbook* _name_] _file_
	Write one collection to a new _file_, or with *-* to standard output. Without
	a _name_, a _file_ that ends in _.ics_ or _.vcf_ gets _Default_.

*export* *--user* _user_ *--format* _ics_|_vcf_|_dav_ _dir_
	Write all calendars, all address books or both, one file each, to
	_dir_/calendars and _dir_/addressbooks. _dir_ must be new or empty.

## Sieve scripts

These commands are refused for a user on a foreign backend.

*sieve list* _user_
	List the user's scripts with their sizes, and mark the active one.

*sieve get* _user_ [_script_]
	Print a script; without _script_, the active one. With *--json*, its text is
	in _base64_.

*sieve put* _user_ _script_ _file_ [*--activate*] [*--force*]
	Add or replace a script. _file_ may be *-* for standard input. A script that
	does not compile is refused with its line and the cause, unless *--force* is
	given. *--activate* also makes it the active script.

*sieve activate* _user_ _script_
	Make it the script that filters the user's mail.

*sieve deactivate* _user_
	Leave no script active. The site's scripts still run.

*sieve delete* _user_ _script_
	Delete a script that is not active.

*sieve attach* _user_ *before*|*after* _file_ [*--force*]
	Store a script that runs before or after the user's active one, and that the
	user can neither see nor change. *sieve list* shows it in parentheses, and as
	_attached_ in JSON. *--force* is as in *sieve put*.

*sieve attached* _user_ *before*|*after*
	Print such a script.

*sieve detach* _user_ *before*|*after*
	Delete such a script.

*sieve test* _user_ _message_ [*--script* _file_] [*--from* _address_] [*--to* _address_]
	Run the site's scripts and the user's active one, or _file_, on the first
	500 KiB of the file _message_, and print the actions. Nothing is stored or
	sent, and earlier vacation replies and duplicates are not considered. The
	envelope sender defaults to the message's Return-Path or From, and the
	recipient to the user's address. The exit status is 1 if a script fails,
	skips a rule, or needs more of the message.

*sieve import* _user_ _dir_
	Store the scripts of a stopped Dovecot or Cyrus, and activate the one that
	was active. _dir_ is a Dovecot home, its directory of scripts, the active
	script itself, the user's
	directory in Cyrus's _sievedir_, or since Cyrus 3.6 the directory of the
	user's mailbox _#sieve_. A script with a rule that does not work here is
	stored with a warning. The exit status is 1 if the active script is marked
	but cannot be found.

	In a home, scripts are looked for in _sieve_, _.sieve_, _sieve/scripts_,
	_Maildir/sieve_ and _scripts_. The active one is found by a usual name, such as
	_.dovecot.sieve_ or _defaultbc_, or else by any link to a script.

## Search index

These commands concern the node that they run on. See *search.index* in
*murderd.conf*(5).

*index status*
	Show the state and size of the index, and the progress of an update. With
	*--json*, the result has _state_ (off, updating, current, no_space or
	failing), _messages_, _bytes_, _files_, _reads_pdf_, the counters _searches_,
	_ruled_out_, _discarded_ and _unread_documents_, and during an update
	_progress_. *status --json* has the same object as _search_index_.

*index update* [*--no-wait*]
	Index new mail and remove expunged mail from the index now, and wait until
	that is done. Up to 127 messages of each mailbox are not indexed; searches
	read them. The command fails if the index is off, the disk is nearly full,
	or a replica on this node still cannot be read after 10 seconds.

*index rebuild* [*--no-wait*]
	Delete the index, then do the same as *index update*. Searches give the same
	results meanwhile, but are slower.

## Old mail in a bucket

The setting _objects_ of *murderd.conf*(5) names the bucket. These commands act on
the whole cluster.

*objects status*
	Show whether mail moves to the bucket, how much is there, and which keys are
	needed. With *--json*, the result has _state_ (on, off, key_missing,
	recalled, twin, copy or moved), _prefix_, _bodies_, _live_bytes_, _objects_,
	_bytes_, _dead_objects_, _former_prefixes_, _former_objects_, _reclaims_ and
	_keys_. Each key has _key_, _objects_, _encrypts_, _needed_ and _missing_on_.
	While a node keeps unused objects from being deleted, _deletion_paused_ says
	why.

*objects flush* [*--empty-bucket*]
	Move all old mail now, rewrite objects that are mostly unused or have an old
	key, and wait until the nodes have dropped their copies. Then delete the
	objects that have been unused for 7 days. It is refused
	after *objects recall*. The exit status is 1 if anything was left; the
	first 20 _problems_ are listed. A node that cannot be reached is named in
	_unreachable_, and drops its copies later. The exit status is also 1 while
	deletions are paused or the listing shows lost or archived objects, and the
	_warning_ says why.

	No mail moves to a bucket that has none of the objects in use, unless
	*--empty-bucket* is given.

*objects verify*
	Read every object, and list the messages whose objects are missing or
	altered, by user and folder. The exit status is 1 if there are any, or if an
	object or group could not be read. With *--json*, _messages_ has the first
	1,000. This node needs the setting _objects_.

*objects recall*
	Stop the uploads, and bring all mail back to local disks. Messages whose
	objects are lost are listed and passed over. The exit status is 1 if any
	mail still depends on the bucket. It can be interrupted and repeated. This
	node needs the setting _objects_.

*objects resume*
	Let mail move to the bucket again after *objects recall*, or after the whole
	cluster was moved or copied. Such a cluster writes under a new prefix.

*objects reclaim* [*--dry-run*] [*--yes*]
	From now on, also delete unused objects under the cluster's former prefixes.
	In a copy, this destroys old mail of the original. A detached copy refuses
	it.

	In the state _twin_, a clone has written under the cluster's own prefix, or
	the cluster was put back to older disks. The command then only lets deletions
	under that prefix go on.

	In both cases it is refused if the other cluster has written to the bucket in
	the last hour, or if the bucket cannot be listed. Deletions stop again if
	that cluster returns. Run it on a node that has the setting _objects_.

## Outgoing mail

Mail from Sieve scripts, vacation replies, invitations, JMAP submissions and copies for the
outside members of LDAP groups wait in a queue until *smtp.relay* takes them. These
commands work on any node.

*queue list* [*--user* _name_] [*--sort* _column_] [*--reverse*]
	List the messages of the whole cluster, with the attempts and
	the last error of each. The exit status is 1 if a group is unavailable. With
	*--json*, the result has _total_, _messages_ and _unavailable_groups_.
	The columns of *--sort* are _queued_, _user_ and _size_. *--user* may name a removed user.

*queue show* _id_
	Show a message's sender, recipient and subject. Separate several ids by commas.

*queue flush* [_id_ | *--user* _name_]
	Try to send all messages now, or only these. They still wait for a lock or the
	sending limit. Otherwise a relay that is down is tried at least
	once a minute, and after *reload*.

*queue remove* _id_ | *--user* _name_
	Delete a message without sending it. A redirected message is lost unless the
	script has also kept a copy. This is refused while the relay has the whole
	message and has not replied.

	*--user* deletes all of a user's messages, except those of the site's scripts. A
	redirected message without another copy is stored in the user's INBOX.

## Events

*events list*
	Show how many events wait for each receiver, and how many were dropped. The
	exit status is 1 if a group is unavailable.

*events drop* _name_
	Delete a receiver's queue with its events. A receiver that is still configured
	on some node gets a new, empty queue. The exit status is 1 if a request was on
	its way: its events may still arrive.

## Backup and export

murderctl itself reads and writes _dir_. _docs/backup.md_ has the details.

*backup* [*--key-file* _file_] [*--credentials* _file_] [*--ca-file* _file_] [*--every* _time_] [*--probe*] [*--take-over*] _dir_
	Add a snapshot of the running cluster to _dir_, which is created if
	necessary. It works on any node, and writes only what _dir_ lacks. The
	backup is compressed. If a message cannot be read, the
	snapshot is written without it and the exit status is 1. It is also 1 if
	a message that kept being moved may have been missed. Monitoring counts
	neither snapshot.

	If a mail group is down for a minute, the others are saved, and the exit status
	is 1. Its mailboxes keep the mail of an earlier snapshot. A message that is moved
	during the backup may be saved twice. A second backup into the same directory is
	refused.

	With *--every*, it keeps running and adds a snapshot each _time_, from 1s to 1d.
	It prints a line for each, and tries again after a failure. The exit status is 0
	after SIGTERM or SIGINT, and 1 if _dir_ cannot be used at the start. With *--json*,
	each round prints an object with *complete*, and a long one also prints objects with
	*progress*. *listed* counts how often a round has listed a user or a shared
	tree. A new process goes on from the newest snapshot.
	Monitoring learns of one snapshot an hour. Only in a directory that it has created
	does a snapshot write just the changed users; otherwise it writes about 80 bytes for each user.

	Expunged messages, deleted mailboxes and removed users are not backed up,
	even while the cluster still keeps them.

	With *--key-file*, a new _dir_ is encrypted. The file has 64 hexadecimal digits,
	as *openssl rand -hex 32* prints them. All *backup* commands, *restore* and
	*repair --from* then need this option. Without it, the secrets of two-factor
	login and the proxy passwords of backends are left out, which a note and the JSON
	key *without_secrets* report; the exit status stays 0.

	For all these commands, _dir_ can be an S3 bucket: _https://host/bucket/prefix_. It needs
	*--key-file*, and *--credentials* _file_ with the access key in AWS's format.
	*--ca-file* _file_ replaces the system's CAs. Only *backup prune* needs the right to
	delete, and no command excludes another. *--probe* adds no snapshot: it only checks
	that the key and the credentials can add to the bucket's backup.

	The directory of another cluster is refused, unless this one was restored or
	copied from it and is no test copy. If both add snapshots, each has a history of
	its own. *--take-over* makes this cluster the only owner in any case, and ends
	its being a test copy.

*backup list* [*--key-file* _file_] [*--credentials* _file_] [*--ca-file* _file_] _dir_
	List the snapshots. This and the next two commands need no daemon.

*backup verify* [*--key-file* _file_] [*--credentials* _file_] [*--ca-file* _file_] _dir_
	Read all files and name what is damaged or missing. The exit status is 1
	if anything is. The next backup stores that data again. Snapshots whose
	backup was incomplete are named too, but do not change the exit status.

*backup prune* [*--key-file* _file_] [*--credentials* _file_] [*--ca-file* _file_] [*--keep* _n_] [*--keep-within* _time_] [*--thin* _age_] [*--compact*] [*--drop-damaged*] [*--take-over*] [*--dry-run*] _dir_
	Delete the snapshots that are neither among the newest _n_ nor younger than
	_time_, such as _30d_. The newest one always stays, and so does the newest
	complete one in which *backup verify* has found no damage. If it has found
	damage in every snapshot, nothing is deleted. A file is rewritten if
	more than a fifth of it is unused; with *--compact*, if any of it is.
	If the newest snapshot is more than an hour old, ages count from it, so that a
	wrong clock deletes nothing. On a full disk, unused files are deleted first, and the
	command says if it needs more space.

	With *--thin*, these also stay up to _age_: all of the last day, one an hour for 7
	days, one a day for 30 days, and then one a week. Small files are merged.

	Nothing is deleted while a snapshot that would stay is damaged. *--drop-damaged*
	deletes such snapshots too, unless the newest one is among them.

	A bucket needs *--thin* or *--keep-within*. If the credentials cannot delete,
	nothing is changed, the exit status is 1, and *--json* prints *denied*.

	Only the snapshots of this site's history count. Those of another site that may
	still need them stay. The command is refused if the murderd on this machine
	was restored or copied from the owner, and may not continue its backups. With
	*--take-over*, it is not refused, and no snapshot stays for a former owner.

*forget-restores*
	Give up all unfinished restores. What was restored stays, and the rest stays
	missing. *status* no longer reports them, backups can be taken again, and mail
	for users who are not back is refused.

*restore* [*--at* _time_] [*--merge*|*--drill*|*--take-over*] [*--with-credentials*] [*--skip-damaged*] [*--erasures-from* _snapshot_] [*--dry-run*] [*--key-file* _file_] [*--credentials* _file_] [*--ca-file* _file_] _dir_
	Restore the newest snapshot into a new cluster that has no users. With
	*--merge*, add what is missing to a cluster that has some. Nothing is
	changed if the snapshot is damaged, unless *--skip-damaged* is given. A
	restore never deletes mail. If it is interrupted, run it again. A snapshot
	that may be incomplete is restored, with exit status 1.

	*--at* selects the newest snapshot up to _time_: an age such as _2d_, a
	date with an optional time of day and zone, or a snapshot's name.

	*--drill* makes the new cluster a test copy: outbound connections are off, and it
	does not write to _dir_. Without it, the restore is refused while the old site
	adds snapshots, unless *--take-over* ends that site's backups. If _dir_ has two
	histories, *--at* must name a snapshot.

	Users' logins and mail are deferred until their folders are back. Messages keep
	their UIDs; MODSEQs rise, SAVEDATE is new, and folders and JMAP accounts get new
	ids. A folder gets a new UIDVALIDITY if it was restored, imported or migrated under
	this name before, or has UIDs above about 30 million. *--merge* counts as the restore
	of a whole site until the new cluster has completed one, and uses that restore's
	snapshot unless *--at* is given.

	API tokens, application passwords and recovery codes may have been revoked since
	the snapshot. They are left out, with exit status 1, unless *--with-credentials* is given.
	So are shares and memberships, except in the restore of a whole site. A user whom another
	restore adds without that option is dormant, and has no password and no administrator rights.

	Erased users are left out, and cannot be chosen; see *user erase*. They are
	known from the cluster, and from the newest snapshot of each site in _dir_. If
	that is damaged or forged, *--erasures-from* names another one, in both forms.
	In an unrelated cluster's snapshot only the name can match; such a user is
	left out with exit status 1. If it is another person, give *--user*, and the
	restored snapshot itself as *--erasures-from*.

	In both forms, *--dry-run* lists the users and mail that would be added, and
	changes nothing.

*restore* [*--user* _user_ [*--into* _name_] [*--to* _folder_]] [*--mailbox* _name_ [*--subfolders*]] [*--at* _time_] _dir_
	Restore one user, one of the user's folders, or a mailbox with this internal
	name. A missing folder comes back with its UIDs. A folder in use gets the
	messages that it lacks, with new UIDs, and the bodies that are damaged.
	A removed user's account comes back too; *--with-credentials* is as above.
	What cannot return is listed. The exit
	status is then 1, unless only ACL entries of removed users were left out.

	*--subfolders* includes the mail folders below that name, even if it was
	no mailbox itself.

	If another account has the removed user's name, the restore is refused.
	*--into* names the account that gets the mail. If there is none of that name,
	the removed user returns under it.

	*--to* restores only messages, into subfolders of this folder of an existing
	account, or with *--mailbox* into the folder itself. Calendars, address books and
	quarantined folders are named and left out.

	Renames since the snapshot are followed, and ACL entries of removed users and groups
	are left out. An event or contact that has another name by now, or a meeting that is
	in another of the user's calendars, is listed and skipped. To get the snapshot's
	version, delete the present one first.

*export* *--user* _user_ [*--format* _maildir_|_mbox_] _dir_
	Write the user's folders and Sieve scripts to _dir_, which must be new or empty.
	Dovecot opens them with the same UIDs. The default format is _maildir_. What else
	the account has is listed, with *--json* as _not_exported_. Folders are read one after
	another, so export a user who is not moving mail. The deleted mail of a user on hold
	is below the folder _Held_.

	_manifest.jsonl_, beside the scripts, has a line for each message: *folder*, *uid*, *date*,
	*size*, *held* and the *sha256* of the stored message, which is that of its file in a
	Maildir. The last line has *user*, *cluster*, *time*, *mailboxes*, *messages* and
	*complete*. The command prints the SHA-256 of the manifest.

	A Maildir has the layout Maildir++, keeps POP3 UIDLs, and has the scripts in _sieve/_.
	A dot, a backslash and a leading tilde in folder names are escaped as by Dovecot's
	listescape plugin.

	With _mbox_, lines end with LF, "From " lines are quoted as in mboxrd, and fields such
	as Status and X-UID are replaced. A folder with subfolders is _NAME.mbox_, and the
	scripts are in _.imap/.sieve/_. A dot is escaped only at the start of a name and in a
	final ".mbox". Leave listescape off for this format.

*salvage* [*--quarantine*] [*--user* _user_] _data_ _dir_
	Export mail from _data_, the data directory of a stopped node. It needs no
	log and changes nothing there. _dir_ must be new or empty. It gets Maildirs
	in _users/_ and _shared/_, and calendars and address books in _dav/_, all for
	*import-salvaged* or *import*. _accounts.json_ has the users, their password
	hashes and second factors. Mail without a known mailbox goes to _other/_. Deleted mailboxes
	and expunged messages are counted and left out. If the node crashed and then lost its
	log, messages of up to 16 KiB from its last minute may be missing.

	Old mail in an object store is read from there, with the setting _objects_ of the
	configuration file (*--config*). If that fails, each folder is reported with the
	number of messages that are left out.

	*--quarantine* reads the replicas that are in _quarantine/_ or have diverged,
	instead of those in service. Each gets a directory of its own in _dir_.

	Whatever cannot be read is reported, and the exit status is then 1. The keys
	of *--json* are _mailboxes_, _messages_, _deleted_, _unreferenced_ and
	_problems_.

*import-salvaged* [*--dry-run*] _dir_
	Add what _dir_, an export of *salvage* without *--quarantine*, has and the
	cluster lacks: users with their passwords, folders, messages, events, contacts,
	Sieve scripts and lost message bodies. A message that its user has in any folder
	is left out, so the command can be repeated, also with the export of another node.
	Renamed users and folders are followed. No rights are granted, and ACLs, aliases
	and passwords that differ are named. Mail is left out if another user has its
	owner's name, or if more users can read its folder here than in the export. It
	is named, and the exit status is then 1. Rename that folder and repeat, or use *import*.
	A cluster that is unrelated to the export's matches users by their names only.

*node forget-returned* _name_
	End the report _node_returned_ or _volumes_replaced_ for this node. Its data
	directory is not changed.

## Test copies

_docs/staging.md_ has the details.

*copy detach* [*--dry-run*] _data_ [_name_=_host_:_port_...]
	Make _data_, a copied data directory that no murderd uses, a cluster of its
	own: with a new id and key, and with outbound connections off. For copies of
	several nodes, run it on each with the same list of their names and new cluster
	addresses. All other members are removed. murderd finishes the change at its next
	start. Repeating the command changes nothing.

*outbound disable*
	Make no new connection to the SMTP relay, receivers of events and push, foreign
	backends and MUPDATE masters, on any node. Outgoing mail and events stay queued.

*outbound enable*
	Allow those connections again. All that is queued is sent, in a copy also what
	was queued in its original.

## Foreign backends

A foreign backend is another IMAP server, such as Dovecot or Cyrus, whose users
are served through this cluster.

*backend add* _name_ *--imap* _host_:_port_ [_option_...] [*--if-missing*]
	Record a backend. For a backend of a Cyrus murder, _name_ or _host_ must be
	its _servername_.

	*--lmtp* _host_:_port_ is its LMTP address; the absolute path of a socket
	works too. Without it, mail for the backend's users is deferred.

	*--pop3* and *--sieve* are its POP3 and ManageSieve addresses, or _none_.
	Sessions are relayed there, and *migrate user* copies UIDLs and scripts from
	there. Both use STARTTLS unless *--tls* is _none_; port 995 uses implicit TLS.

	*--tls* is _none_, _starttls_ or _implicit_. The default is _starttls_, or
	_implicit_ on port 993. *--lmtp-tls* is the same for LMTP; its default is
	_starttls_, or _none_ for a socket and with *--tls* _none_. Certificates are
	always verified: against the system's CAs, or against the certificates in
	the PEM file of *--ca*, which are stored in the directory.

	*--user* names the backend's proxy user (a master user in Dovecot, one of
	_proxyservers_ in Cyrus). Its password is read from the terminal or from
	standard input, and no command shows it.

	With *--default*, every user who is unknown here lives on this backend. Only
	one backend can be the default.

*backend set* _name_ [_option_...]
	Change *--imap*, *--lmtp*, *--pop3*, *--sieve*, *--tls*, *--lmtp-tls*,
	*--ca*, *--user* or *--default*. An empty value clears *--lmtp*, *--pop3*,
	*--sieve*, *--ca* or *--user*, and
	*--no-default* revokes *--default*. Open connections are not affected.

*backend list*
	List the backends, with the number of users that are assigned to each.

*backend check* [_name_ [_user_]]
	Connect from this node to IMAP and LMTP of one backend, or of all, and say
	what is wrong. The proxy user logs in for _user_; the default is a user who
	is known to live there, or else _murder-backend-check_, who need not exist.
	If _user_ is given, the proxy user also logs in to POP3 and ManageSieve, and
	LMTP is asked whether it takes that user's mail. Otherwise those are tried up
	to the login. No mail is sent. The exit status is 1 if anything fails. It is
	only a _warning_ if POP3 or ManageSieve is off for _user_, or refuses the
	login and is not served by this node; if the maildrop is locked; or if LMTP
	refuses _user_ for another reason than an unknown address with a domain.

	If Dovecot refuses the user, the login is repeated as in a migration: under
	the proxy user's name with _-migration_. If that fails too, the command prints
	the settings that admit this name, which the JSON has as _dovecot_lines_.

*backend remove* _name_ [*--yes*] [*--accept-unchecked*]
	Remove a backend. This is refused while users are assigned to it, and,
	without *--yes*, while MUPDATE lists mailboxes there or a user of this
	cluster has mail there that was not migrated, or mail has reached a migrated
	user or shared folder there after the switch. The search logs in for each
	user. Users who cannot be checked, such as disabled ones, also prevent the
	removal, unless *--accept-unchecked* is given. So do learned passwords that no
	login has confirmed since the migration.

## Live migration

These commands move mail from a foreign backend into this cluster while it is in
use. The backend needs a proxy user, and is only read.

*cutover* [_option_...]
	Lead through the move from an old server. The steps run up to the first that
	is not done. Their states are printed, with the lines for Dovecot and Postfix
	and the next command. It can be run again at any time, on any node.

	*--imap*, *--lmtp*, *--pop3*, *--sieve*, *--tls*, *--lmtp-tls*, *--ca* and
	*--user* add the old server as the default backend _old_, or change it, as
	in *backend add*.

	*--users* _file_ lists the old server's users, one on each line; _-_ is
	standard input. The default is those of the account source. With *--finish*,
	a source that can list its users must do so too. Unless it lists all, _file_
	may be an hour old at most.

	*--mta* _host_:_port_,... sends a probe by SMTP to one user of each domain,
	and waits until the cluster has received it. _none_ skips this check.
	*--probe-to* _address_,... chooses the users. Both are remembered.
	*--probe-wait* _seconds_ replaces the limit of 30.

	*--move* states that all clients connect to the cluster. The probes are
	repeated, and all users and public folders are migrated. *--finish* also
	fetches late mail, compares both sides, and removes all backends. It stops
	while a user has not moved.

	*--no-old-server* ends the deferral of logins and mail that
	*migrate.old_server* causes. It is refused while there is a backend.

	*--dry-run* changes nothing and sends no probe. With *--move* it reports what
	would stop a user.

	*--jobs*, *--exclude*, *--passwords*, *--no-password*, *--merge*,
	*--shared-seen*, *--accept-unchecked*, *--accept-wider-rights* and
	*--accept-loss* are as for *migrate user*. The last also accepts the errors
	of the comparison, and does not apply to public folders.

	The exit status is 1 if a step fails, or if the step that *--mta*, *--move*
	or *--finish* asks for is not done. With *--json*, _finished_ says whether
	the move is over. Each of the _steps_ has a _name_, a _text_ and a _state_:
	_done_, _warning_, _to_do_, _failed_ or _later_. Each of the _instructions_
	has a _text_ and _lines_, and _next_ is the next command. _migrations_ and
	_kinds_ are as for *migrate user*, but only with failures and findings.

*migrate user* _user_... | *--all* [_option_...]
	Copy each user's folders with their UIDs, UIDVALIDITY, flags, keywords,
	dates, subscriptions, special use, ACLs and quota. When little is left, the
	user's commands and deliveries are held while the rest is copied and compared. The
	user is then switched to this cluster. The switch needs an answer from
	every node.

	After a failure or an interruption the user stays on the backend. Run the
	command again, on any node, to resume. If _user_ is *-*, names are read
	from standard input, one on each line.

	A user who is already in this cluster is skipped, unless a backend has an
	account of that name that was not migrated. If there is mail in both
	places, *--merge* is needed, and keeps both.

	*--exclude* _pattern_ leaves out the folders with this name on the old
	server, and their subfolders. \* and % match as in LIST. It may be given 64
	times. Views of other folders and second names of a folder are always left
	out.

	*--passwords* _file_ logs in with the users' own passwords instead of the
	proxy user. The file is CSV with the columns _user_ and _password_, or a
	passwd-file with *{PLAIN}* passwords; *-* is
	standard input. *--all* then includes its users. A user who has no password
	here, or only a learned one, gets that of the file.

	*--all* takes the users who are assigned to a backend, then the users and
	shared folders that MUPDATE lists on one. With a default backend it also
	takes the users who were added here, but it does not know those who have no
	record here.

	*--from* _backend_ names the backend of users who are unknown here, instead
	of the default one. With *--all*, it selects one backend.

	Before the switch, the names, rights and special uses that the owner and each
	reader see on the old server are compared with those that they will get.
	The report ends with a summary by kind, with the remedies. *--dry-run* gives
	that report and changes nothing. It reads no message, so it does not find
	damaged ones.

	*--jobs* _n_ migrates _n_ users at a time, up to 32. The default is 4.

	What cannot be kept is reported as an _error_, and prevents the switch
	unless *--accept-loss* is given. A _warning_ does not prevent it.
	Rights that a user would gain are errors too; *--accept-wider-rights* accepts
	only those. *--accept-unchecked* accepts only that the old server does not
	show an account, a folder or a right.

	*--shared-seen* gives all readers of each shared folder the same \\Seen flags,
	as Dovecot does without a private index.

	A user without a password in this cluster is copied but not switched,
	unless *--no-password* is given.

	A folder gets a new UIDVALIDITY if an earlier migration brought the same
	name and value here. *--reuse-uidvalidity* keeps it. This is safe only if
	no client has seen mail that arrived in that earlier copy.

	Sieve scripts and POP3 UIDLs are copied if the backend has *--sieve* and
	*--pop3*. If one is not set and this node listens for that protocol, the user
	is refused unless *--accept-loss* is given. Otherwise there is a warning,
	and _skips_scripts_ or _skips_uidls_ in JSON.

	*--dav* _url_ then copies the users' calendars and address books, with their
	properties and shares, from that CalDAV or CardDAV server. *--all* then includes
	users who live here. It logs in with *--passwords*, or as the Cyrus proxy user
	in the file of *--dav-proxy*, which has the same format. *--dav-ca* _file_ has the
	certificates to trust, and *--dav-plaintext* allows a _url_ without TLS. A repeated
	run keeps what was changed here, unless *--dav-update* is given. In JSON, _dav_ has
	_calendars_, _addressbooks_, _objects_ and _outcome_ (_copied_, _would-copy_,
	_absent_, _incomplete_ or _unknown_). An incomplete copy makes the exit status 1.

	The exit status is 1 if any user was not migrated, and 3 if the outcome for
	one is unknown. With *--json*, _migrations_ has an object for each, with
	_name_, _shared_, _outcome_ (_switched_, _local_, _would-switch_, _failed_
	or _unknown_), _from_, _folders_, _messages_, _bytes_, _copied_, _passes_,
	_held_ms_ and _findings_. After a failure it also has _text_. A finding has
	_kind_, _loss_ (true for an error), _folder_, _user_, _text_ and _cure_.
	_kinds_ is the summary, with _kind_, _title_, _errors_, _warnings_, _names_
	and _cures_.

	A _kind_ is _wider-rights_, _narrower-rights_, _mail-left_, _left-out_, _doubled_,
	_failed_, _limits_, _sieve_, _sharing_, _names_, _seen_, _quota_, _special-use_,
	_subscriptions_, _messages_, _metadata_, _pop3_, _dav_, _acl_, _unchecked_ or
	_other_. A Dovecot that may hide folders gives an _unchecked_ finding with
	_site_wide_, and in *migrate verify* the key _may_hide_folders_.

*migrate shared* _folder_... | *--all* [*--user* _name_] [_option_...]
	The same for top-level shared folders and their subfolders. _folder_ is
	the internal name, without the prefix of a namespace; in a virtual domain,
	_example.org!news_ or _news@example.org_. The folders are read
	as the proxy user, or as the user _name_. *--all* takes the shared folders
	that MUPDATE lists on a backend. *--from*, *--dry-run*, *--jobs*,
	*--exclude*, *--passwords*,
	*--accept-loss*, *--accept-wider-rights*, *--accept-unchecked*,
	*--shared-seen* and
	*--reuse-uidvalidity* work as above. With *namespace.shared_by_domain*, a
	_folder_ without a domain goes into the domain of _name_.

*migrate assign* _user_... | *--all* [_option_...]
	Assign each user who was added or imported here to the backend that has the
	account, which then serves the user until *migrate user*. Nothing is copied.
	Migrated users stay here. A user with mail in both places is an error; use
	*migrate user --merge*. *--from*, *--passwords*, *--jobs* and
	*--accept-unchecked* are as for *migrate user*.

*migrate verify* _user_... | *--all* [*--from* _backend_] [*--jobs* _n_]
	Compare what each migrated user sees on the old server and here: folder
	names, special use, subscriptions, rights, messages, \\Seen flags, quota and
	Sieve scripts. New mail and folders here are no difference. The old server
	is _backend_, the one that the user came from, the default backend, or the
	only one. If _user_ is *-*, names are read from standard input.

	*--exclude*, *--passwords*, *--dav*, *--dav-proxy*, *--dav-ca* and
	*--dav-plaintext* work as above. Views and second names of
	folders are passed over.

	The exit status is 1 if anything differs, or a user is not migrated or cannot
	be compared. *--all* takes all users whom the cluster knows. With
	*--accept-unchecked*, those who were never migrated and whom the old server
	refuses are listed and are no failure. Nor is an old copy that lacks the
	checksums which show later POP3 and ManageSieve changes. The JSON is that of
	*migrate user*, with the outcomes _same_, _differs_, _absent_ and _failed_.

*migrate late* _name_... | *--all* [*--from* _backend_] [*--jobs* _n_]
	Fetch the mail that has reached the old server since these users or shared
	folders were migrated, with its flags, keywords and dates. Each message is
	stored once, also if the command is interrupted, repeated or run on several
	nodes. The old server is not changed. Mail follows a folder or user that was
	renamed here, and a missing folder is created. If _name_ is *-*, names are
	read from standard input.

	*--user* _user_ reads shared folders as another user than in their
	migration. *--passwords* works as above. An account whose INBOX has a new
	UIDVALIDITY may be another person's, and is read only with *--merge*.

	The exit status is 1 if any mail is left there, or a name was not migrated.
	The JSON is that of *migrate user*, with the outcomes _fetched_, _failed_
	and _unknown_; it counts what this run has stored.

*migrate list*
	List the migrations that are running or have left a partial copy.

*migrate abort* _name_
	Stop the migration of a user or shared folder and delete its partial copy.
	_name_ may also be the mailbox of an unfinished import, as *status* shows it.

*migrate back* _dir_ [_user_...] [_options_]
	Write the users' mail below _dir_ as Maildirs that Dovecot serves, with UIDs,
	flags, POP3 UIDLs, subscriptions, ACLs and Sieve scripts. Without _user_, write
	all users and the public folders. The cluster keeps serving. A later run copies
	only the changes. An account whose Maildir has other mail is refused. Whatever
	cannot be carried is listed, and the exit status is then 1.

	*--switch* _backend_
		Then check that _backend_ serves each Maildir, stop the user's changes, copy
		the rest, and assign the user to _backend_. Meanwhile the user's logins and
		mail get a temporary error. If the command is killed, that lasts until it is
		run again.

	*--home* _template_
		A user's home below _dir_, with *%u* (user), *%n* (local part) and *%d*
		(domain). The default is *%d/%n*.

	*--homes* _file_
		Take the homes and their owners from the output of *doveadm user -u*, or from
		lines with a user and a home. Each home must be below _dir_.

	*--home-root* _path_
		The path that _dir_ has in that file, if it differs.

	*--maildir* _path_, *--sieve-dir* _path_, *--sieve-active* _path_
		The Maildir, the scripts and the link to the active script, within a home.
		The defaults are _Maildir_, _sieve_ and _.dovecot.sieve_.

	*--public* _path_
		The Maildir of the public folders, below _dir_. The default is _public_.
		Those of a domain go to _path_/_domain_, or where *%d* says; Dovecot's location
		then needs *%d* too.

	*--owner* _user_
		Who gets the files; also _uid_:_gid_. The default is the owner of _dir_.

	*--accept-loss*
		Succeed, and switch, even though something is listed as not carried. A
		message or folder that cannot be copied is always an error.

	*--accept-wider-rights*
		Switch the public folders even if _backend_ ignores their ACLs.

	*--accept-unchecked*
		Also switch users for whom the proxy user cannot log in to _backend_.

	With *--json*, the result has the number of *messages* that were written; of
	users who are *here* and *away*; of accounts that are *closed* or were
	*switched*; and the lists *failed*, *not_carried* and *set_up*.

*migrate reopen* _folder_
	Use the copy of a top-level public folder that *migrate back --switch* has
	left in this cluster. _folder_ is its internal name. No mail is copied. For a
	user, run *user set --local*.

## Acting as the master of a Cyrus murder

Cyrus backends and frontends log in to MUPDATE as users of this cluster. Create
such a user with *user add --no-mailbox* and authorize it with *mupdate allow*.
See also *REPLACING A CYRUS MASTER*.

A mailbox name in MUPDATE, *migrate* or *mupdate import* has at most 510 bytes,
and its ACL at most 126 KiB.

*mupdate allow* _user_ [_server_,...] [*--authoritative*]
	Allow _user_ to read all mailbox names and to change the entries of the listed
	servers. Name each server by its _servername_ in _imapd.conf_. This replaces
	the user's previous grant.

	*\** stands for any server. Anyone with that user's password can then move any
	mailbox name, so the command prints a warning.

	A user cannot take over a name that belongs to another server, unless the
	grant is *--authoritative*; use that only during a repair. The mailboxes of
	this cluster can never be taken over. A top-level shared folder and everything
	below it is either in this cluster or outside it.

*mupdate deny* _user_
	Revoke the grant and close the user's MUPDATE connections on all nodes.

*mupdate list*
	List the grants: which user may act for which servers.

*migrate from-mupdate* _master_ [_user_] [*--dry-run*] [*--follow*] [*--drop*] [*--tls*]
	Copy the mailbox list of another MUPDATE master into this cluster: names,
	locations and ACLs. The cluster's own mailboxes do not change, and entries that
	conflict with them are reported. A second run that changes nothing proves that
	both lists agree.

	_master_ is _host_[:_port_] or a MUPDATE URL (RFC 3656) such as
	_mupdate://murder@mu.example.org/_. _user_ is the login name at the master, if
	the URL has none. The password is prompted for or read from standard input.
	The login uses SCRAM-SHA-256, or PLAIN if the master does not offer it. With
	another Murder cluster it is also bound to the TLS connection
	(SCRAM-SHA-256-PLUS).

	*--dry-run* changes nothing and prints the difference for each name.

	*--follow* keeps applying the master's changes until it is interrupted. After
	a lost connection it reconnects, first within half a second and then every 10
	seconds, and applies the changes that it missed. If unusually many names are
	missing then, the master may have lost them: the command exits and keeps them.

	*--drop* deletes the entries that only this cluster has; without it they are
	only counted. Do not use it once Cyrus servers have switched to this cluster,
	because the old master does not know the mailboxes they have created since.

	*--tls* requires TLS and a certificate for the master's host name that this
	machine trusts. Without it the connection is not encrypted.

*migrate to-mupdate* _master_ [_user_] [*--dry-run*] [*--drop*] [*--tls*]
	The reverse: copy the entries of Cyrus servers from this cluster to another
	master. The cluster's own mailboxes are not sent. *--drop* deletes the entries
	that only the other master has.

	A Cyrus master accepts a few hundred names per second. For a long list,
	*mupdate export* followed by *ctl_mboxlist -u* on the master is faster.

*mupdate import* [*--server* _name_] _file_
	Import a mailbox list written by *ctl_mboxlist -d* of any Cyrus version. *-*
	is standard input. The list of a backend does not contain the backend's name,
	so give it with *--server*. The cluster's own mailboxes do not change.

	Invalid lines are reported and skipped, the other lines are imported, and the
	exit status is 1.

*mupdate export* [*--text*]
	Print the whole mailbox list, including the cluster's own mailboxes, for
	*ctl_mboxlist -u* of Cyrus 3.6 and later. *--text* prints the format of Cyrus
	2.4 to 3.4. For the cluster's own mailboxes, the server is a node and the
	partition is _g_ followed by the group number.

## Querying any MUPDATE master

*mupdate* [*--user* _name_] [*--tls*] _master_ [*find* _name_ | *list* [_prefix_] | *follow*]
	Query a MUPDATE master, like *mupdatetest* of Cyrus. This command needs no
	daemon. _master_, the password and *--tls* work as in *migrate*. *--user* is
	the login name, if the URL has none.

	- *find* prints the location and ACL of a mailbox. The exit status is 1 if it
	  does not exist.
	- *list* prints all mailboxes, or those whose location starts with _prefix_,
	  such as _be1.example.org!_.
	- *follow* prints every change from now on, until it is interrupted.

	With *--json* each line is one object; its _acl_ is exactly as the master sent
	it.

	Without a subcommand, the session is interactive. The login exchange is written
	to standard error, without the password. Each line of standard input is then
	sent to the master, and the replies go to standard output. At LOGOUT or at the
	end of the input, the command logs out and waits for the remaining replies.

```
n1# murderctl mupdate --user murder mu.example.org
Password:
S: * AUTH "PLAIN"
...
S: A01 OK "Authenticated"
a FIND "user.jane"
a MAILBOX {9+}
user.jane {18+}
be1.example.org!p1 {9+}
jane	lrs
a OK "Search completed"
```

## Acting as a backend of another murder

A cluster can be a backend in a murder that has another master. The frontends
trust that master's mailbox list, so the list must match the cluster.

*reconcile* [*-n*|*-w*] [*-i*] [*-a*] [*-y*] [*--no-quarantine*] [*--tls*] [*--imap-port* _n_] [_master_ [_user_]]
	Make the list on _master_ match the mailboxes of this cluster. Each mailbox is
	registered under the name of a node. The default _master_ is *master.address*
	(*murderd.conf*(5)), which is also reconciled periodically. The command prints
	its action for each name. The exit status is 1 if any name needs an
	administrator.

	- A local mailbox that the master lacks is activated there. A wrong location
	  within this cluster, or a wrong ACL, is corrected.
	- An entry that points to this cluster but has no local mailbox is deleted from
	  the master.
	- If the master lists a local mailbox on another server, the command logs in
	  to that server over IMAP as _user_ and checks. If the server has the mailbox,
	  the local one is quarantined; *mailbox release* brings it back with all its
	  mail. If not, the master is corrected. If the server does not respond,
	  nothing changes.

	The command never deletes messages. It requires *--yes* if it would delete
	or quarantine more than 100 names, or more than one percent of the master's
	names. A single removal is always allowed.

	_user_ acts for this cluster at the master. If the master is another Murder
	cluster, it needs *mupdate allow* _user_ _node_,... there, with
	*--authoritative* to correct the entries of other servers. A server's reply
	that it lacks a mailbox is trusted only if _user_ is an administrator on that
	server. No other server of the murder may have the current or former name of a
	node.

The options of *reconcile* are:

*-n*, *-w*, *--dry-run*
	Print the actions without performing them. *-w* is the Cyrus spelling.

*-i*, *--interactive*
	Ask before deleting an entry from the master or quarantining a local mailbox.
	Any answer but yes means no.

*-a*, *--authoritative*
	Treat the local mailboxes as correct. No other server is checked and nothing
	is quarantined.

*-y*, *--yes*
	Allow more removals than the limit.

*--no-quarantine*
	Correct the master, but only report the local mailboxes that would be
	quarantined.

*--tls*
	Require TLS from the master and the other servers. Without it, a server that
	offers no safer login gets the password in plain text.

*--imap-port* _n_
	The IMAP port of the other servers. The default is 143.

When *murderctl* is installed under the name *ctl_mboxlist*, it accepts the
options that _cyrus.conf_ and scripts pass to that program:

- *-m*, with *-a*, *-w* and *-i*, is *reconcile* with the configured master.
- *-d* is *mupdate export*.
- *-u* is *mupdate import* from standard input; *-L* is accepted and ignored. The
  list of a Cyrus backend lacks the server name, so import it with
  *mupdate import --server* instead.
- *-v* is *verify*.
- *-C* names _murderd.conf_.

## Recovering from a lost majority

A group that has lost the majority of its voters stops accepting writes. This
prevents two halves of a cluster from diverging. If the voters are lost
permanently, an administrator has to declare that.

*recover* [*--yes*]
	Continue with the surviving nodes. Run it on one of them. For each stopped
	group it first shows which nodes have a replica, up to which log entry, and
	which nodes would be removed. It then asks for the first 8 digits of the
	cluster id, unless *--yes* is given. Any other answer changes nothing.

	The local replica becomes the group's only voter, the replicas on other running
	nodes follow it, and the unreachable nodes are removed. *Acknowledged writes
	that none of the surviving replicas has are lost.* To limit the loss, the
	command is refused if another node has a newer replica of the directory. It
	also skips each mail group of which another node has a newer replica; run it on
	that node next. The exit status is 1 if any other group is still down.

	The cluster then serves clients again and grows as new nodes join
	(*token create*). A removed node that comes back stops, and *status* reports
	_node_returned_. Keep its data directory: *salvage* and *import-salvaged* bring
	back the mail that only it has.

	If no running replica has current tables (_tables_missing_), the group goes back
	to the newest tables that are left.

	Client caches stay valid, because new UIDs and MODSEQs start far above any that
	may have been assigned. A MOVE that was in progress may have left its messages
	in both mailboxes.

*recover bodies* [*--yes*]
	Search all nodes for the bodies that are missing on this node. A replica that
	lacks a body cannot become a voter until the body is found or declared lost.
	With *--yes*, bodies that no node has are declared lost. Their messages remain
	without content, and *verify* lists them. Small messages that this node has,
	but could not write to its body store, are counted as waiting and are not
	declared lost. The exit status is 1 if a body is neither found nor declared
	lost, or if a replica on this node could not be checked.

## The Raft log

*log skip* _group_ _index_
	Make all replicas skip a log entry that crashes *murderd*. Run it on a node
	for which *status* reports _fatal_entry_, then restart the nodes that do. The
	entry's commands are cancelled, and the entry is saved in the data directory.
	It needs a majority of the group's voters, and is refused
	if a running replica has applied the entry. It also asks without a terminal.
	The JSON keys are _saved_ (the file) and _unreachable_ (names of nodes).

	That file may contain small messages or password hashes. Under strict roles a
	witness refuses the command; if only a witness reports the entry, start the
	missing server or run *recover* first.

*log dump*
	Print every committed command in this node's retained log, in log order, as one
	JSON object per line. Each object has:

	- the group, index and term of the log entry, and the command's position in it
	- the operation id of the proposer: _node_, _start_, _slot_, _turn_
	- the _kind_ of command
	- its subject: SHA-256 hashes of bodies, mailbox ids, UIDs, flags, keywords
	  and names; for a configuration change, the list of servers

	Passwords, keys and message content are never shown. A number of 2^63 or more
	is given as a string.

	A _begin_ line precedes the commands of each group and gives the indexes of the
	first and last entry. Older entries have been recycled (*store.wal_keep* in
	*murderd.conf*(5)), or the replica was created by a snapshot transfer or
	rebuilt. The last line, _end_, has the number of commands; without it the dump
	is incomplete. Commands committed during the dump are not included.

	While a dump runs, the node keeps up to 1 GiB more log than *store.wal_keep*.
	If more is written, or the disk fills up, the dump can fail with BUSY.

# STATUS OUTPUT

*murderctl status* prints, in this order:

. A summary line: the verdict, and how many nodes can fail without interrupting
  service.
. The nodes, and when each was last heard from.
. The groups: leader, configuration (*group set*), voters, standbys, the lag of the
  slowest replica in log entries, and the number of missing bodies. With more than
  32 groups, only those that need attention are shown.
. With several zones, whether each may fail and what prevents it.
. The moves of replicas that are left, with their bytes.
. One line for each change that is in progress or blocked, and for replicas whose
  states differ.
. The local node: its release, its connections, including those of other nodes,
  and its stored bodies.
. Problems of the local node: stopped replicas with the reason, damaged rows and
  bodies, and MOVEs that have waited more than a minute for another group. The
  messages of such a MOVE can be read but not changed.

In the table of groups, a mark after a node's name describes its replica:

- _?_ the node is unreachable or does not report the replica
- _!_ the replica has stopped because of an error
- _+_ the replica is joining; its progress follows
- _:_ the replica is catching up from a snapshot; its progress follows
- _-_ the replica is being removed
- _\*_ the replica is about to gain or lose its vote

## Replicas that differ

A replica whose state differs from the majority is rebuilt automatically. Without a
majority for one state, nothing is rebuilt. Run *verify* on each node to find the
damaged one, then take that node out with *leave* or *node remove*.

## Stopped replicas

Besides damage, a replica also stops after it has crashed the daemon three times.
To retry it, delete the files _opening_, _draining_ and _applying_ from the group's
directory.

A node whose directory (group 0) has stopped serves no clients. *node remove* it, move its
data directory aside, and let it join again.

## JSON

*status --json* includes these keys:

_health_
	For monitoring. _verdict_ is the first line of the text output. _may_fail_ is
	the number of nodes that can fail. _state_ is one of:

	- _well_: nothing needs to change, or nothing more can be done
	- _changing_: replicas or votes are being moved, or stored mail is being checked
	- _trouble_: a node is unreachable or refuses normal work, a replica has stopped
	  or differs, or reconciling needs an administrator
	- _stopped_: a group has no leader or no majority, or no running node serves
	  clients or one of their protocols

	_remedy_ says what to do while a node is unreachable. _no_spare_ lists what the
	cluster has only one of.

	_zones_ has _zone_, _may_fail_ and _why_ for each zone. It is empty if all
	nodes are in one.

_placement_
	_automatic_, _paused_ and _leader_zone_ are set by *placement*. _moves_ and
	_bytes_ are what is left to move, including the moves _under_way_. _text_ is
	the line of the text output. _state_ is _balanced_, _moving_, _held_ (off or
	paused), _waiting_ (for other changes), _blocked_ or _unknown_.

_weaker_defaults_
	Always empty.

_awaits_upgrade_
	Present while the cluster is below the previous release's level, and so serves
	no client. The text output names the command that ends the wait, if one is
	needed. See UPGRADING in *murderd*(8).

_refused_copies_
	The copies of members that were started in the last day, each with _node_,
	_name_, _host_, _age_ms_ and _former_. That is true for a directory whose place
	a moved or copied one has taken. They do not affect _health_.

_copy_of_, _detaching_, _outbound_
	In a test copy, the id of the original cluster; what an unfinished *copy detach*
	waits for; and whether outbound connections are on.

_troubles_
	The reasons why nodes refuse normal work; the text output lists them after the
	summary line. Each has _node_, _name_, _kind_, _problem_ and _remedy_. The
	operations guide lists the kinds under "Nodes and disks". _severity_ is
	"critical" or "warning", _holds_upgrade_ says that a rolling upgrade should wait
	for its end, and _page_ names a screen of the admin page.

_members_
	Each has _reachable_, which is true if this node hears from it.

_network_
	_clients_ counts the connections of clients, and _connections_ also those that
	other nodes have opened.

_disk_
	The bytes that are _free_ in the data directory, and those _reserved_ by
	*store.space_min*. With *store.bodies*, _free_ is the lower of _data_free_ and
	_bodies_free_.

_notes_
	Weaknesses that are no troubles, and do not change the state. Each has a _text_,
	the names of the _nodes_, and a _kind_: "root", "unconfined", "no_landlock" or
	"no_seccomp".

_bootstrap_members_
	This node's *bootstrap.members*, if it has that setting.

_offsite_
	The continuous backup, if a backend has the setting *backup*. _last_ms_ is when
	its last complete snapshot began, and _at_risk_ms_ how long ago that is; both are
	missing before the first. It also has _every_ms_, _late_ and then a _reason_,
	the _node_ that runs it, its _state_, and _pruning_ ("untried", "works", "denied"
	or "fails"). _nodes_ has each backend's _name_, _problem_ and _state_: "running",
	"starting", "standby", "failing", "blocked" or "copy".

_certificate_expires_ms_, _certificate_warning_, _last_backup_ms_
	When the first certificate for clients expires, and when the last complete
	backup began, in milliseconds since 1970. The second is missing if there was
	no backup.

_reconcile_
	The result of the last run against another master (*master.address* in
	*murderd.conf*(5)). _at_ms_ is its time in milliseconds since 1970, and _node_
	is the node that ran it. The other keys count names:

	- _names_: all that the master has
	- _activated_, _deleted_: changed on the master
	- _quarantined_: quarantined in this cluster
	- _left_: left for an administrator
	- _refused_: changes that were refused

	A run that failed, or that exceeded the limit on removals, has _error_ and
	_text_. An error, or any name that is left or refused, makes the health state
	_trouble_.

# REPLACING A CYRUS MASTER

A cluster can replace the single MUPDATE master of a Cyrus murder while mail keeps
flowing. The frontends and backends need three changed lines in _imapd.conf_(5).
They must run Cyrus 3.6 or later: earlier releases sort names differently and would
drop some mailboxes, such as _user.john-smith_ next to _user.john_.

The guide _docs/cyrus-master.md_ has the procedure, the Cyrus settings for fast
failover, and the way back.

# SHELL COMPLETION

In bash, the Tab key completes commands, options, fixed values such as those of
*--format*, and paths. It does not contact the daemon, so it does not complete the
names of users, mailboxes or nodes.

*make install* puts the script in _share/bash-completion/completions_ under the
prefix, where the bash-completion package finds it. Without that package, add this
line to _~/.bashrc_:

```
source /usr/local/share/bash-completion/completions/murderctl
```

The script gets its candidates from *murderctl --complete*, so they always match
the installed program. That option is only for the script, and its output may
change.

# ENVIRONMENT

*AWS_ACCESS_KEY_ID*, *AWS_SECRET_ACCESS_KEY*, *AWS_SESSION_TOKEN*, *AWS_REGION*, *AWS_DEFAULT_REGION*
	The credentials and the region of a bucket, if *--credentials* is not given.

*TMPDIR*
	Where *import* unpacks archives, and where the index of a large backup
	is kept while a command uses it: up to 40 bytes for each message. The
	default is _/var/tmp_.

# EXIT STATUS

*0*
	Success.

*1*
	Failure, or the command has left something undone. The reason is on standard
	error. With *--json*, an incomplete result has
	*"complete": false*, and the reason as *shortfall*.

*2*
	Usage error.

*3*
	The outcome is unknown: the connection to the daemon was lost during the
	command, the daemon stopped before a majority had confirmed the change, or
	the other master did not answer a change of *migrate to-mupdate*. A daemon of
	0.26 does not report whether it has left something out, so
	the commands that can do so end like this until it is restarted.

# EXAMPLES

Grow one node into a cluster of three. Every node needs *listen.cluster*
(*murderd.conf*(5)). *token create* prints the command to run on the new node:

```
n1# murderctl init n1
n1# murderctl token create n2
...
  murderctl join murder-...
n2# murderctl join murder-...
```

Repeat the last two commands for n3, then check the result:

```
n1# murderctl status
all is well; any one node may fail
...
```

Replace n2 after its machine has died. Join a new node n4 as above, then run:

```
n1# murderctl node replace n2 n4
```

# SEE ALSO

*murderd*(8), *murderd.conf*(5)

The guides _docs/cluster.md_, _docs/operations.md_, _docs/importing.md_,
_docs/cyrus-master.md_ and _docs/glossary.md_ in the source distribution.
