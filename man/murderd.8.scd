murderd(8)

# NAME

murderd - a node of a Murder: IMAP and LMTP server

# SYNOPSIS

*murderd* [*--config* _file_] [*--data* _dir_] [*--check*]

*murderd* *--help* | *--version*

# DESCRIPTION

*murderd* serves the mailboxes below its data directory to IMAP clients and
takes new mail by LMTP. For the servers of a Cyrus murder it is their MUPDATE
master. It stays in the foreground and writes its log to standard error, one line
an event; a service manager does the rest.

The data directory belongs to one running *murderd*: a second one refuses to
start. *murderctl*(8) speaks to the running daemon through its admin socket;
the first thing that a new node is told is *murderctl init*.

Nothing that a client was told is stored can be lost by a crash of the process
or of the machine: whatever is acknowledged is on disk. After a start that
follows anything but a clean stop, the log is replayed before the first
connection is accepted.

# OPTIONS

*--config* _file_
	Read the configuration from _file_ instead of
	_/etc/murder/murderd.conf_, see *murderd.conf*(5). Everything that is
	wrong in it is reported, each as _file:line: text_, and the daemon does
	not start.

*--data* _dir_
	The data directory; wins over the setting *data*.

*--check*
	Check the configuration and exit, with status 1 if this user could not
	start the daemon with it. Besides the syntax it tries the data
	directory, certificate and key, the master's password file and every
	listen address. Addresses that are in use pass while a *murderd* runs on
	the data directory.

*--help*
	Print a short help.

*--version*
	Print the version.

# LOGINS

A connection belongs to the user that has logged in, not to the name. *murderctl
user passwd* and *user remove* close that user's IMAP and MUPDATE connections on
every node that can reach a majority. A node that cannot keeps accepting the old
password and the removed user, until *login.stale_max* is over.

Each node counts failed logins, over IMAP and MUPDATE together. A connection is
closed after *login.failures_per_connection*. Above *login.failures_per_user*,
one address gets one attempt for that user every 5 seconds; above
*login.failures_per_address*, one attempt every 2 seconds for all users that have
not logged in from it in the last week. An IPv6 /64 is one address. An attempt
waits up to 15 seconds for its turn, and then gets BYE whatever its password is.

When a user has three times *login.failures_per_user* failures from anywhere,
addresses that are new to that user get one guess a minute. Failures at one
address never delay a right password at another.

Logins from *limits.trusted_networks* and Unix sockets never wait for a turn; only
the reply to a wrong password gets slower. A webmail host or proxy there must limit
guesses itself.

# LOG

Lines about clients have fields of the form _key=value_. They start with *event*,
*conn* (an id that is unique in the cluster), *proto*, *ip* and *port*; a Unix
socket has *ip=unix*, *pid* and *uid*. A value with spaces or other special
characters is quoted, and inside the quotes \\x_NN_ stands for a quote, a backslash
or a byte that is not printable. Passwords and tokens are never logged.

*event=login*
	With *user*, *mech* and *tls*.

*event=login_failed*
	At level "warn". The *reason* is *credentials*, *disabled*, *authzid* (the
	client asked to act for another user), *no_grant* (see *murderctl mupdate
	allow*) or *no_majority* (the password may be newer than this node knows).

*event=logout*
	With *reason*, *user*, *duration_ms*, *commands*, *bytes_in* and
	*bytes_out*. A connection without a login ends with *event=disconnect*, at
	level "debug".

*event=refused*
	A command, login or connection was refused, with the *reason*; *throttled*
	means too many failed logins. A thread logs at most 100 such lines a second;
	*left_out* counts the others.

*event=admin*
	A *murderctl* command that changes something, with *command*, *result* and
	its arguments.

The fail2ban filter _murder.conf_ is installed in _fail2ban/filter.d_ below the
system's configuration directory (configure's *--sysconfdir*). It reads murderd's
own lines and those that syslog or the journal has kept. A jail:

```
[murder]
enabled = true
port = imap,imaps,3905
logpath = /var/log/murderd.log
```

# SIGNALS

*SIGTERM*, *SIGINT*
	Stop cleanly: no new connections, a BYE to the sessions, everything on
	disk, and the mark of a clean stop.

*SIGHUP*
	Read certificate, key and client CAs again; connections that are up keep
	theirs.

# EXIT STATUS

*0*
	Stopped cleanly.

*1*
	Did not start: what is wrong was written to standard error.

*2*
	Wrong usage.

Lack of memory, failing disks and broken invariants end the process by
*SIGABRT* after a log line that begins with PANIC. It is safe to start it again.

# DELIVERY

LMTP adds *Return-Path* and *Received* to each message, and *Delivered-To* if it
has one recipient. Several recipients share one stored copy, where that field
would disclose blind copies; to have it always, let the MTA send one recipient
at a time (Postfix: *lmtp_destination_recipient_limit = 1*).

An MTA that misses the 250 sends the message again. The node answers 250 without
storing it again if all of these hold:

- The message has a Message-ID or Received field of its own.
- Its bytes, its envelope sender and the mailbox are the same as before.
- The first copy is still in that mailbox and is not marked \\Deleted.
- The first copy is younger than *lmtp.duplicate_window*.

The last two are checked once all nodes of the cluster are at feature level 5.

Each recipient gets one log line. Its *conn* is the *id* in the 250 reply.

*event=delivery*
	Stored; with *recipient*, *user*, *mailbox*, *uid*, *size*, *message_id*
	and *sender*.

*event=duplicate*
	Not stored again; *uid* is that of the first copy.

*event=refused*
	With the *command* (MAIL, RCPT or DATA) and the reply as *reason*.

*event=delivery_unknown*
	The outcome is not known, so the connection is closed without a reply
	and the MTA retries. One line for the whole message.

# UPGRADING

Stop, upgrade and start one node after the other; the others serve meanwhile.
Wait each time until *murderctl status* shows the node's copies as level. What is
new in a release is used when all members have it, and from then on an older
*murderd* says so and stops.

# FILES

_/etc/murder/murderd.conf_
	The configuration.

_/var/lib/murder_
	The data directory, unless set otherwise:

	_node_ (who this node is), _welcome_ (who the others are), _lock_,
	_clean_ (present only after a clean stop), _wal/_ (the log),
	_log_end_ (how far the log was durable),
	_directory/_ and _g1/_, _g2/_ ... (state of the groups), _bodies/_
	(messages), _quarantine/_, _tls/_, _admin.sock_.

# STANDARDS

IMAP4rev1 (RFC 3501) and IMAP4rev2 (RFC 9051) with ACL and RIGHTS= (4314),
APPENDLIMIT (7889), AUTH=PLAIN (4616), AUTH=LOGIN,
AUTH=SCRAM-SHA-256 and -PLUS (7677),
BINARY (3516), CHILDREN (3348), CONDSTORE and QRESYNC (7162), CREATE-SPECIAL-USE
and SPECIAL-USE (6154), ENABLE (5161), ESEARCH (4731), ID (2971), IDLE (2177),
LIST-EXTENDED (5258), LIST-STATUS (5819), LITERAL+ and LITERAL- (7888), MOVE
(6851), MULTIAPPEND (3502), NAMESPACE (2342), OBJECTID (8474), SASL-IR (4959),
SEARCHRES (5182), STATUS=SIZE (8438), UIDPLUS (4315), UNSELECT (3691),
UTF8=ACCEPT (6855), WITHIN (5032).

The flag \\Recent, which IMAP4rev2 has dropped, is not supported: no message has
it, RECENT is always 0, and SEARCH RECENT and NEW find nothing. STORE of it is
BAD; APPEND ignores it.

APPEND and LMTP store a bare LF as CRLF; a binary literal (RFC 3516) is stored
as it is. After login a command line may have 1 MiB, and one string in it
128 KiB. The messages of a mailbox can have 128 different keywords at a time.

BODY[] and its sections show a NUL as the byte 0x80; BINARY returns it. FETCH of
a message that another connection has expunged ends with OK [EXPUNGEISSUED].
IMAP4rev1 shows message/global as a part without subparts. Header fields are no
longer parsed once the structure of a message takes 8 MiB.

Searches and reads share the workers evenly between users, in slices of 5 ms;
one more worker than *threads.workers* is kept for logins and the node's own
work. SEARCH, FETCH and LIST end when their client disconnects. A client that
has only shut down its sending side may get "\* OK still working" first.

LMTP (RFC 2033) with PIPELINING (2920), SIZE (1870), 8BITMIME (6152), SMTPUTF8
(6531), ENHANCEDSTATUSCODES (2034), CHUNKING (3030), STARTTLS (3207).

MUPDATE (RFC 3656) with STARTTLS, and COMPRESS and PARTIAL-UPDATE as Cyrus has
them.

# SEE ALSO

*murderctl*(8), *murderd.conf*(5)
