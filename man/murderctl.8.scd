murderctl(8)

# NAME

murderctl - set up and administer a node of a Murder

# SYNOPSIS

*murderctl* [*--config* _file_] [*--data* _dir_] [*--socket* _path_] [*--json*] _command_ [_argument_...]

# DESCRIPTION

*murderctl* reaches the running *murderd*(8) through its admin socket, which only
root and the owner of the daemon may use. The daemon carries the commands out; only
a look at another master (*mupdate* _master_) needs none.

If the daemon does not listen yet, *murderctl* waits for it: 10 seconds for *init*
and *join*, 1 second for other commands.

# OPTIONS

*--config* _file_
	Where to read *data* and *admin_socket*, see *murderd.conf*(5).

*--data* _dir_
	The data directory; wins over the setting *data*.

*--socket* _path_
	The admin socket itself; then neither file nor directory matter.

*--json*
	Print one JSON object instead of text, for programs.

# COMMANDS

*init* [_name_] [*--replicas* _n_]
	Give a new node its identity, its name (n1) and its first groups;
	refused if it has them. Until then it serves nobody. *--replicas* is as
	for *group set all*.

*status* [*--watch*]
	How the cluster is. The first line has the verdict, and how many nodes
	may fail now while all is served still. Then come the nodes, and when
	they were heard last; the groups, with who leads, what they shall be
	(*group set*) and who votes, how many entries the slowest replica lags
	behind, and how many bodies are missing; and a sentence for everything
	that is being changed, or cannot be. With more than 32 groups only those
	are shown that need a look.

	A mark behind a node's name concerns its replica: _?_ it is not heard,
	_!_ parked, _+_ it joins, and how far it has come, _-_ on the way out,
	_\*_ its vote is about to change.

	Replicas of a group whose states differ are told, too. One that differs
	from most others is made anew by itself. If there is no majority, nothing
	is done: *murderctl verify* on each node may tell which one is damaged,
	and *murderctl leave* or *remove* takes its node out.

	If any node refuses ordinary work, the verdict is _trouble_, followed by
	each problem and its remedy. With *--json* they are in _troubles_, each
	with _node_, _name_, _problem_, _remedy_ and one of these as _kind_:

	- _listeners_: they could not be bound, or none is configured
	- _disk_full_, _map_full_: see *store.space_min* and *store.fill_limit*
	- _disk_stalled_: a write to the log does not return
	- _body_index_: the index of message bodies is damaged
	- _log_damaged_: the log's last batch is damaged; the node does not vote
	  until it has caught up
	- _log_lost_: the same without other voters; the last writes may be lost
	- _parked_: a replica has stopped
	- _slots_: a group has no free proposal slots
	- _full_: disk or map of another node, while the cluster is below feature
	  level 5

	Below stands what needs an administrator at the node that was asked:
	parked groups and why they are, damaged rows and bodies, and MOVEs that
	have waited for another group for more than a minute: their messages can
	be read, but not changed. A group that has ended the daemon three times
	is parked, too; it is tried again when the files _opening_, _draining_
	and _applying_ are removed from its directory. A node whose group 0 is
	parked, the directory, serves nobody: *remove* it, and let it join again
	with an empty data directory.

	*--watch* shows it anew each second. With *--json* come the numbers;
	_health_ is for monitoring: its _state_ is _well_, _changing_, _trouble_
	or _stopped_.

	If a murder has another master (*master.address* in *murderd.conf*(5)),
	_reconcile_ has what came of the last comparison with it: when (_at_ms_,
	since 1970) and by which _node_, and how many _names_ the master has,
	were _activated_ and _deleted_ there, _quarantined_ here, _left_ to
	people, and _refused_. One that failed, or would have removed more than
	usual, has an _error_ and a _text_. With an error, or names that are left
	or refused, the state is _trouble_.

*verify*
	Read all that is stored and compare it with its checksums. The exit
	status is 1 if something is damaged.

*sweep*
	Drop the bodies that no message refers to any more, which happens once a
	day by itself, and at once on a full disk. Right after a start it first waits, up to half a minute,
	until all groups can be read; while one is parked nothing is dropped.

*scrub* [_group_]
	Have all replicas of a group compare their states now, which happens once
	a day by itself; _directory_, a number, or without it all groups. The
	command only begins it; *murderctl status* tells of replicas that differ.
	What differs from a majority is made anew; if it differs again after two
	times, it is left as it is until its murderd starts anew.

*routes*
	Print where each IMAP command is carried out: _here_ (session and
	directory, which every node has), as a _flow_ that this node runs, or by
	reading a copy of the group of a mailbox, over a channel if this node
	has none.

*stop*
	Stop the daemon cleanly.

## Nodes

Commands about a node may be given at any other. Where _name_ may be left out, it
is the node that is asked.

*token create* _name_ [*--roles* _roles_] [*--zone* _zone_] [*--weight* _n_] [*--life* _time_]
	Print the line that makes a new node a member, once, within an hour.
	_roles_ are *master* (votes in the directory), *frontend* (takes clients)
	and *backend* (holds mail), with commas; without it all. Replicas of a
	group go to different zones if they can, and more of them to nodes of
	more weight.

*token list*
	Tokens, and who has used them.

*join* [_address_] _token_
	On a new node that was not initialised: become a member. It serves
	clients at once, and gets its share of the mail in the background.

*drain* [_name_] [*--no-wait*]
	Move its mail to other nodes; it goes on serving clients. What no other
	node can take stays. The command waits until that is done, and tells what
	stays and why; with *--no-wait* it only begins.

*undrain* [_name_]
	Let it hold mail again; also if it was leaving.

*leave* [_name_] [*--no-wait*]
	Move its mail and its votes to other nodes, then take it out of the
	cluster. The node then stops and does not start again; with an empty data
	directory it may join anew. Its clients have to connect again.

*replace* _old_ _new_ [*--no-wait*]
	The same, and _new_, which has joined before, takes over what _old_ has.
	It does not matter whether _old_ still lives.

*remove* [*--list*] [*--lose-bodies* [*--yes*]] _name_
	Cut a dead node off, at once and for ever. Its replicas are made anew
	elsewhere, from the others. A node that lives is refused: *leave* is for
	those.

	If no other node has the text of some messages, the command says how many
	they are, and does nothing: perhaps the node can be started once more.
	With *--lose-bodies* it asks for the node's name, unless *--yes* is given,
	and goes on without them. The messages stay in their mailboxes, with flags
	and headers that clients have seen; who reads one is told that its text is
	lost. *--list* names the mailboxes; without *--lose-bodies* it only looks,
	and removes nothing.

	It is always refused if a group would stand still (*recover* is for
	that), and if nobody else has a copy of a group at all: then the node's
	data directory is needed, on that machine or on another.

*node set* _name_ [*--roles* _roles_] [*--zone* _zone_] [*--weight* _n_], *node set-roles* _name_ _roles_
	Change what it is for.

*node set* _name_ *--address* _host_:_port_
	Change the address at which the other nodes dial it. *status --json* shows
	the address of each member.

	A single node that moves needs only a new *cluster_address*
	(*murderd.conf*(5)) and a restart: it dials the others and stores the
	address itself. Use this command when several nodes have moved at once and
	cannot find each other. Run it on one node, once for each of the others.
	That node dials the address at once, also without a majority; the address is
	stored when there is one. If the command fails for lack of a majority, go on
	with the next node.

	At its next start a node stores its *cluster_address* again, so change that
	setting too. A node of an older release (feature level 4 or less) accepts
	connections only from nodes with a lower number, and puts its
	*cluster_address* back at once.

*promote* _name_, *demote* _name_
	Give it the role *master*, or take it away.

## Mail groups

Mail is kept in groups, all that a user has in one of them, and each group on
several nodes.

*group set* _group_ [*--replicas* _n_] [*--zones* _zone_,...] [*--weight* _n_]
	What a mail group shall be. _group_ is its number; *new* are those that
	will be made as nodes join, and *all* are these and those that there
	are. Replicas come and go in the background, while clients go on;
	*status* tells how far that is.

	*--replicas* is *1*, *3*, *5* or *all*, for one on every node that holds
	mail; without it 3. Up to five of them vote, the others follow. With
	fewer nodes there are fewer until others join; of two replicas one votes,
	so there is no failover. Of a group with *1* nobody has a copy: its mail
	is lost with that disk.

	*--zones* keeps the replicas on nodes of these zones; _""_ means any. The
	last node of them can neither leave nor get another zone.

	*--weight* is the group's share of new users, 1 unless it is set; with 0
	it gets none.

## Users

A password is asked for at the terminal, or read as one line from standard input
if that is no terminal; it is never an argument. It is UTF-8 of at most 1024 bytes,
without control characters.

User names and domains are case-insensitive, and are stored as they were added. A
new name has at most 200 bytes, none of _/ % \* ! ^_, no control characters (C1 and
bidi controls included) and no surrounding spaces. _anyone_, _anonymous_, _owner_
and _group:..._ are reserved for access lists. New identifiers in access lists
cannot have control characters or surrounding spaces either.

Names stored by earlier releases keep working, and *verify* reports those that
break these rules (exit status 1). Of two users that differ only in case, the
exact spelling wins; any other spelling means the one in lower case, else the
older one, and is refused by *user passwd* and *user remove*.

*user add* _name_ [*--no-mailbox*]
	Make a user with a password and an INBOX. A name cannot begin with _-_:
	access lists mark rights that are taken away so.

	With *--no-mailbox* he only logs in, as servers of a murder do: over IMAP
	he sees what others share with him, SELECT of INBOX and mail for him are
	refused. The mailbox _user.name_ may be on another server of the murder;
	*mailbox create* makes it here, if it is nowhere.

*user passwd* _name_
	Set a new password, and close the user's connections on all nodes.

*user list*
	The users, in order.

*user remove* _name_
	Remove a user with all of the mailboxes, and close the user's connections.
	The mail is kept for a while: see *mailbox deleted*.

## Mailboxes

Names are as the log shows them: components joined by dots, _user.jane_ for the
INBOX of jane, _user.jane.Sent_ below it, _shared.news_ for a shared mailbox.

A folder name may contain any character but control characters, and _/_ only as
the separator. In these names, as over MUPDATE, a folder's _._ is written _^_, its
_^_ is _%5E_ and its _!_ is _%21_; the limit is 490 bytes. Names with _! % \* ^_
can be made once all nodes have feature level 5. Output shows control characters
as _\\xNN_.

Every *mailbox* command also takes *--user* _user_. Names are then written as
that user's clients show them, in UTF-8, and lists show only that user's
mailboxes:

	murderctl mailbox create --user first.last@example.org Lists/Debian

Without *--user*, a name that is a user's is refused, unless a shared mailbox of
that name exists.

*mailbox list* [_prefix_]
	The mailboxes whose names begin with _prefix_, also those in quarantine.

*mailbox create* _name_
	Make a mailbox.

*mailbox delete* _name_
	Delete a mailbox. As after DELETE in IMAP, its mail stays on disk for
	*store.keep_deleted* (*murderd.conf*(5)), seven days by default.

*mailbox deleted* [_prefix_]
	The deleted mailboxes whose mail is still kept, each with an id, when it
	was deleted and until when it is kept. Messages and size are shown by
	nodes that have a replica of its group.

*mailbox undelete* [*--id* _n_] [_name_ [_new-name_]]
	Bring back the mailbox of that name that was deleted last, or the one with
	id _n_. If the name is taken, give a _new-name_ in the same mail group: a
	folder of the same user, or a new shared mailbox. Messages, flags and
	dates come back, with new UIDs and a new UIDVALIDITY, also above the
	quota. In its old tree the mailbox gets its special use and its ACL back,
	except for users who were removed since.

	The INBOX of a removed user, such as _user.jane_, brings back all folders
	that were removed with it, and the user, without a password or
	subscriptions. If the user was removed before the cluster reached feature
	level 5, the folders are named _recovered-_ and a number.

*mailbox purge* _name_ | *--id* _n_ | *--all*
	Destroy the mail of deleted mailboxes now and free its disk space: of all
	with that name (for a removed user's INBOX, with its folders), of one, or
	of all; with *--user*, of all of that user. This cannot be undone. The
	other nodes free their space within seconds of the answer.

*mailbox rename* _name_ _new-name_
	Rename a mailbox and all that is below it.

*mailbox acl* _name_ [_identifier_ [_rights_]]
	Show the access control list, or set the rights of _identifier_
	(RFC 4314); without _rights_ its entry is removed.

*mailbox quarantine* _name_
	Take a mailbox out of service with all that it holds: for clients, for
	delivery and for servers of a Cyrus murder it is gone. Nothing is
	deleted; its name stays taken, and its messages count to the quota. Mail
	for an INBOX in quarantine is put off, and the sender tries again.
	Mailboxes below it are served as before. *mailbox delete* deletes it all
	the same.

*mailbox restore* _name_
	Bring a mailbox back from quarantine, as it was.

## Servers of a Cyrus murder

Backends and frontends of Cyrus log in to MUPDATE as users of this cluster
(*user add --no-mailbox*), who need the right to.

*mupdate allow* _user_ [_server_,...] [*--authoritative*]
	Let _user_ read all names, and say which mailboxes are on the servers
	named, as Cyrus calls them (_servername_ in _imapd.conf_); *\** means
	any: who has that password can then move everybody's name, and a warning
	says so. This replaces what the user was allowed before.

	A name that another server uses is not given away, unless the user is
	*--authoritative*: for the time of a repair. Mailboxes of this cluster
	never are. A top-level shared folder is here or there as a whole.

*mupdate deny* _user_
	Take the right away; connections that stand go on reading.

*mupdate list*
	Who may speak for which servers.

*migrate from-mupdate* _master_ [_user_] [*--dry-run*] [*--follow*] [*--drop*] [*--tls*]
	Take over what the master of a murder knows: which mailboxes are on
	which servers, with their rights. _master_ is _host_[:_port_], or an
	MUPDATE URL (RFC 3656) like _mupdate://murder@mu.example.org/_. _user_, if
	the URL names none, is one that the master lets in; the password is asked
	for, or read from standard input. The names of this cluster's own
	mailboxes stay as they are, and the master's that are refused for it are
	told.

	A second run that changes nothing proves that both say the same. With
	*--dry-run* nothing is changed, and of each name that would be it is told
	what differs. With *--follow* it goes on with what changes at the master
	until it is interrupted. A master that goes away is tried again, at first
	within half a second, then every ten. When it is back, what has changed
	there meanwhile is taken over; if unusually many names are missing then,
	it has perhaps lost them: the command ends, and they stay here.

	Names that only this cluster has are counted, and freed with *--drop*:
	not when servers have begun to speak to this cluster, as the other
	master knows nothing of what these have made since.

	Without *--tls* the connection is in the clear; with it the master needs
	a certificate for its host that this machine trusts. The login is by
	SCRAM-SHA-256, or by PLAIN if the master does not offer that. With another
	Murder it is also bound to the TLS connection (SCRAM-SHA-256-PLUS).

	*A NEW MASTER FOR A CYRUS MURDER* below shows how a master is replaced.

*migrate to-mupdate* _master_ [_user_] [*--dry-run*] [*--drop*] [*--tls*]
	The way back: tell another master what is known here of the servers of
	a murder. The mailboxes of this cluster are not told. With *--drop* names
	that only the other master has are deleted there.

	A Cyrus master takes some hundred names a second. A long list is faster
	by a file: *mupdate export*, and *ctl_mboxlist -u* at the master.

*mupdate import* [*--server* _name_] _file_
	Take over such a list from a file that *ctl_mboxlist -d* of any Cyrus
	has written; *-* is standard input. The list of a backend does not say
	whose it is: that is _name_. Lines that cannot be read are told, the
	others count; the exit status is then 1. Mailboxes of this cluster stay
	as they are.

	Here and in MUPDATE a name may have 510 bytes and an access list 126 KiB.
	Below feature level 5 the limits are 490 bytes and 8 KiB.

*mupdate export* [*--text*]
	Print all mailboxes that servers of a murder know, those of this cluster
	too, in the same form: for *ctl_mboxlist -u* of Cyrus 3.6 and later; with
	*--text* for that of 2.4 to 3.4. The server of a mailbox of this cluster
	is a node, the partition _g_ and the number of its group.

*mupdate* [*--user* _name_] [*--tls*] _master_ [*find* _name_ | *list* [_prefix_] | *follow*]
	Look at a master, whichever it is, as *mupdatetest* of Cyrus does. This
	needs no daemon. _master_, the password and *--tls* are as for *migrate*;
	_name_ is who logs in, if the URL does not say it.

	*find* prints where a mailbox is, with its rights, and the exit status is 1
	if it is nowhere; *list* prints all, or those whose location begins with
	_prefix_, like _be1.example.org!_; *follow* prints each change from now on,
	until it is interrupted. With *--json* each line is an object, whose _acl_ is
	as the master says it.

	Without any of them a person or a script talks to the master. How the login
	went is written to standard error, but for the password. Then each line
	of standard input is said to the master, and what he says is written to
	standard output, until LOGOUT or the end of the input; this logs out, and
	the last answers are waited for.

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

## Another murder

A cluster can be a backend of a murder that has another master. Whatever that
master says of a mailbox, frontends believe.

*reconcile* [*-n*|*-w*] [*-i*] [*-a*] [*-y*] [*--no-quarantine*] [*--tls*] [*--imap-port* _n_] [_master_ [_user_]]
	Make the MUPDATE master _master_ know exactly the mailboxes of this cluster,
	each as one of a server that is called like a node. Without arguments the
	master is that of the settings (*master.address* in *murderd.conf*(5)),
	which is also looked after regularly. What is done about each name is
	printed; the exit status is 1 if something is left to people.

	- A mailbox that the master does not know is activated there, and one
	  that it has with another place here, or other rights, corrected.
	- One that it has here, and that is not here, is deleted there.
	- One that is here, and that it has on another server, is one too many.
	  That server is asked, by IMAP and as _user_, whether it really has it.
	  If so, the copy here goes into *quarantine*: nobody sees it, and
	  *mailbox restore* brings it back with all its mail. If not, the master
	  is corrected. If the server does not answer, nothing is done.

	No message is ever deleted by this. More removals than usual, which are
	100 or one per cent of the names, need *--yes*.

	*-n*, *-w*, *--dry-run*: print what would be done, and do nothing; *-w*
	is Cyrus's word for it.

	*--no-quarantine*: the master is corrected, but no copy here leaves; it is
	only told.

	*-i*, *--interactive*: ask before something is deleted there or put into
	quarantine here. What is not a yes is a no.

	*-a*, *--authoritative*: what is here is right. No other server is asked,
	and no copy here leaves.

	*-y*, *--yes*: go on above the limit.

	*--tls*: neither the master nor another server is spoken to in the clear.
	Without it, one that knows no better way gets the password so.

	*--imap-port*: where the other servers take IMAP, 143 if it is not given.

	_user_ speaks for this cluster at the master: one that is a cluster, too,
	needs *mupdate allow* _user_ _node_,... there, and *--authoritative* to
	correct what it has of other servers. The names of nodes must not be those
	of other servers of the murder, also not names that nodes had before. A
	server that denies to have a mailbox is believed only if _user_ is an
	administrator there.

Installed as *ctl_mboxlist* beside Cyrus's programs, *murderctl* understands what
cyrus.conf and scripts give to that: *-m* with *-a*, *-w* and *-i* reconciles with
the master of the settings, *-d* and *-u* are *mupdate export* and *import*, *-v* is
*verify*, and *-C* names _murderd.conf_. The list of a Cyrus backend does not say
whose it is: give it to *mupdate import --server*.

## Mail

*import* *--user* _user_ [*--folder* _folder_] [_option_...] _path_...++
*import* [_option_...] _mailbox_ _path_...
	Store mail from files in the user's INBOX, in _folder_, or in _mailbox_.
	Folders of the source go below it, with their flags, keywords, dates and
	subscriptions. Line ends become CRLF. Quotas are not applied.

	Only messages that a mailbox lacks are added, so an import can be
	repeated or resumed. Two equal messages in the source stay two. Flags of
	messages that are already there do not change.

	The import ends with a table per folder: imported, already there,
	skipped and why. If anything skipped might be mail, it is named and the
	exit status is 1.

	Files are recognized by their content:

	- *Maildir*, in the Maildir++ or the directory layout, also with
	  compressed messages. The date is the file's; the order is that of the
	  server's UID list, else of arrival.
	- *mbox*, and directories of them. Flags come from Status, X-Status,
	  X-Keywords, X-Mozilla-Status and X-Evolution, which are removed like
	  Content-Length and X-UID, and from X-Gmail-Labels; other Gmail labels
	  become keywords. A date without a zone is local time in a file of
	  Dovecot or UW-IMAP, and UTC in others.
	- *Cyrus spools*, with directories named by mailbox or by id. Add Cyrus's
	  configuration directory as a _path_ for the subscriptions.
	- *Messages*, one in a file. Directories of them become folders.
	- *tar*, *zip* and *7z* archives of these, and files compressed with
	  gzip, bzip2, xz, zstd or lz4. They are unpacked in *TMPDIR*, by default
	  _/var/tmp_, which needs room for their content.

	*--dry-run* prints the table and changes nothing.

	*--owner* _name_ selects the user or shared folder in a Cyrus spool that
	has several. The default is the user who gets the mail.

	*--no-folders* fills one mailbox only: folders of a Maildir or a spool
	are left out, and all other files go into it.

	*--format message* stores each file as it is, all in one mailbox.
	*--format mbox* and *--format tar* refuse other files; *--format maildir*
	is the same as no format.

	A shared mailbox that an import makes has no rights; grant them with
	*mailbox acl*. Until a user may read it, only a node with a replica can
	import into it again.

## Keys

*key rotate*
	Give this node another key for its links to the others, without a
	restart. Both keys are good until every member has the new one on its
	disk; if one is away, or cannot write it, for longer than ten seconds,
	the command fails with its name and is to be repeated when that is
	mended. Tokens that this node has made before are void afterwards.

## When the majority is lost

A group of which more than half of the voters are gone stands still, so that no
two halves of a cluster ever go on apart. If they are gone for ever, somebody has
to say so.

*recover* [*--yes*]
	Go on with what is left. It is run on a node that lives, and shows first,
	for each group that stands still, who has a copy, up to which entry, and
	which nodes would be given up. Then it asks for the beginning of the
	cluster's id, unless *--yes* is given; any other answer changes nothing.

	The copy of this node becomes the group's only voter, copies on other
	nodes that live follow it, and the silent nodes are removed. *Whatever
	was acknowledged and is in none of these copies is lost.* So it is
	refused where another node has a newer copy of the directory, and leaves
	alone each mail group of which another node has one: run it there next.

	Afterwards the cluster serves, and grows again as new nodes join
	(*token create*). A removed node that comes back is refused, says so in
	its log, and stops; with an empty data directory it may join anew.

	Clients keep what they have read: UIDs and MODSEQs go on far behind
	those that may have been given out. A MOVE that was under way may have
	left its messages in both mailboxes.

*recover bodies* [*--yes*]
	Look on all nodes for the messages whose text is missing here. Until it
	is found or given up, no copy that lacks it may vote. With *--yes* what
	is nowhere is given up; the messages stay, without their text, and
	*verify* names them.

## The log

*log dump*
	Print each committed command that the kept log of this node holds, one
	JSON object a line, in the order of the log: the group, index and term of
	its entry and its position there, who proposed it (_node_, _start_,
	_slot_, _turn_: its operation id), its _kind_, and what it is about: the
	SHA-256 of bodies, mailbox ids, UIDs, flags, keywords, names. Passwords,
	keys and the octets of messages are never shown. A configuration is the
	list of its servers.

	Before the first command of a group stands a line _begin_ with the
	indexes of the first and the last entry that are told; older ones have
	been recycled (*store.wal_keep* in *murderd.conf*(5)), or the group was
	imported or made anew on this node. The last line, _end_, has the number
	of commands; without it the dump is not whole. What is committed while
	the dump runs is not in it.

# A NEW MASTER FOR A CYRUS MURDER

The nodes of a cluster can take the place of the one MUPDATE master of a Cyrus
murder. Its frontends and backends stay as they are, but for three lines in
_imapd.conf_(5); mail goes on meanwhile, and any one of three nodes may die
afterwards.

They must be of Cyrus 3.6 or later. Earlier releases keep names in another order,
and take for missing what stands elsewhere in a list: with mailboxes like
_user.john_ and _user.john-smith_ they would forget some.

*1.* Let in whom the old master let in, with the same password, and say for which
servers he speaks: all backends, as each has them in _servername_. One name for all
is what XFER needs. It is both _mupdate_authname_ and _mupdate_username_ of these
servers: nobody logs in here for somebody else.

```
n1# murderctl user add --no-mailbox murder
n1# murderctl mupdate allow murder be1.example.org,be2.example.org
```

*2.* Take over the names, and go on with what changes, until step 5:

```
n1# murderctl migrate from-mupdate old.example.org murder --follow
```

*3.* Give the nodes *one name with the address of each*. Cyrus has room for one
_mupdate_server_. It tries the addresses of that name in turn until one answers; a
list of names it does not understand. Either the DNS has an A or AAAA record for
each node, or _/etc/hosts_ of each Cyrus server has a line for each, and
_/etc/host.conf_ says _multi on_, as Debian's does:

```
192.0.2.1  mupdate.example.org
192.0.2.2  mupdate.example.org
192.0.2.3  mupdate.example.org
```

Cyrus goes on to the next address if a node is dead, if its machine is off, or if
the node has no majority or has not yet caught up after a start: then it refuses
MUPDATE connections. Cyrus does not go on
if one lets it in and says nothing: as long as a node hangs, no mailbox can be made,
renamed or deleted. *One address that moves* (VRRP, or a load balancer) helps there
too, if it goes only to a node that greets: the last line of a greeting begins with
_\* OK MUPDATE_. All connections must be reset when it moves.

*4.* Set in _imapd.conf_ of the frontends first, then of the backends, and restart
one after the other:

```
mupdate_server: mupdate.example.org
mupdate_retry_delay: 2
client_timeout: 5s
```

A frontend that has lost its master waits for _mupdate_retry_delay_, 20 seconds if
it is not set, before it looks for the next; new mailboxes are unknown to it so
long. Do not set 1: Cyrus 3.6 divides by the half of it. A machine that is switched
off refuses nothing: each attempt to reach it takes _client_timeout_. With the above
a frontend knew of new mailboxes 3 seconds after its master was killed, or after the
address had moved; with a master of Cyrus's own, and without these settings, it took
28 seconds after a restart.

A node that has lost its disk joins again, as a new one does (*EXAMPLES*). Do not
*init* it: it would be a cluster of its own, which refuses the servers of Cyrus and
keeps them from the other nodes.

*5.* Look whether all agree. On each backend this prints nothing:

```
be1# ctl_mboxlist -m -w
```

On a frontend, the log says _mailbox list synchronization complete_. Then end step
2, and switch the old master off. Kill a node if you like, and make a mailbox.

Cyrus says OK of an _XFER_ also if its last step, telling the master that the mailbox
has arrived, has failed. With any master, do not move mailboxes while it restarts, and
look at what *ctl_mboxlist -m -w* would delete before you run it without _-w_.

To go back, tell the old master what has changed, then do step 4 with its name;
what changes meanwhile, each backend tells it when it starts (_ctl_mboxlist -m_ in
its _cyrus.conf_):

```
n1# murderctl migrate to-mupdate old.example.org murder --drop
```

# EXIT STATUS

*0*
	Done.

*1*
	Not done; why was written to standard error.

*2*
	Wrong usage.

*3*
	The outcome is unknown: the connection to the daemon was lost midway.

# EXAMPLES

One node becomes three. On the first, which listens for others (*listen.cluster*
in *murderd.conf*(5)):

```
n1# murderctl init n1
n1# murderctl token create n2
Run this on n2, once, until 2026-12-18 23:10:00:

  murderctl join M1...
n2# murderctl join M1...
joined as node 2 (n2)
```

The same for n3, and soon:

```
n1# murderctl status
all is well; any one node may fail

NODE  NAME  STATE   ROLES                    ZONE  HEARD  REPLICAS  LEADS
1     n1    active  master,frontend,backend  -     now    12        4
2     n2    active  master,frontend,backend  -     now    12        4
3     n3    active  master,frontend,backend  -     now    12        4
...
```

The machine of n2 has burnt. A new one, n4, joins as above, and takes its place:

```
n1# murderctl status
all is served, but n2 is not heard; no node may fail (no failover)
...
n1# murderctl replace n2 n4
n2 is no member any more
```

# SEE ALSO

*murderd*(8), *murderd.conf*(5)
