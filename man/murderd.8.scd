murderd(8)

# NAME

murderd - mail, calendar and contacts server of a Murder cluster

# SYNOPSIS

*murderd* [*--config* _file_] [*--data* _dir_] [*--user* _name_] [*--check*]
\[*--core-dumps*]

*murderd* *--help* | *--version*

# DESCRIPTION

*murderd* runs one node of a Murder cluster. It serves mailboxes over IMAP, JMAP
and POP3, calendars over CalDAV, address books over CardDAV, and Sieve scripts
over ManageSieve. It accepts mail over LMTP, and acts as the MUPDATE master for
Cyrus frontends and backends. It stays in the foreground and logs to standard
error, one line per event. Run it under a service manager.

Only one *murderd* can use a data directory; a second one refuses to start.
*murderctl*(8) controls the running daemon through its admin socket. A new node
serves no clients until *murderctl init* or *murderctl join* has been run.
Child processes named _murder-sandbox_ interpret the content of mail.
With the setting *backup*, it also runs the *murderctl* in its own directory.

Every write is on disk before it is acknowledged, so it survives a crash of the
process or the machine. After an unclean stop, the node replays its write-ahead
log before it accepts connections.

# OPTIONS

*-c*, *--config* _file_
	Read the configuration from _file_ instead of _/etc/murder/murderd.conf_;
	see *murderd.conf*(5). Every error in it is reported as _file:line: text_,
	and the daemon does not start.

*-d*, *--data* _dir_
	Absolute path of the data directory. Overrides the setting *data*.

*--user* _name_
	The user to run as, unless the setting *user* names another. See
	PRIVILEGES.

*--check*
	Check the configuration and exit, with status 1 if it is wrong. The check
	covers the syntax, the data directory, the certificates and keys,
	*master.password_file*, *nginx.secret_file* and every listen address. A permission that the current
	user lacks is a warning, so run the check as the daemon's user, or as root
	with a *user* to change to. An address in
	use is a warning too, and is not reported while a *murderd* is running on the
	data directory.

	Before an upgrade, run it with the new release. It names each value that the
	upgrade changes. It fails if logins or mail would then fail, or if a running
	member is older than the previous release; see UPGRADING.

*--core-dumps*
	Allow core dumps. They contain keys, passwords and mail.

*-h*, *--help*
	Print a usage summary.

*--version*
	Print the version.

# PRIVILEGES

Started as root with a *user*, *murderd* creates the data directory, binds every
listen address and gives Unix sockets their owners. It then takes the user's ids
and supplementary groups, and keeps no capability. Without a *user* it stays
root.

TLS certificates and keys may be readable by root only. A child process,
_murderd-keys_, keeps root and does nothing but open these files, at the start
and at each reload. It opens only the paths that were configured at the start,
and refuses a path of which the user could replace a part. The user must be able
to read all other files, including the configuration file.

With _NOTIFY_SOCKET_ set, *murderd* reports that it is ready once *murderctl*(8)
can reach it and, if it is a member of a cluster, its listeners are open.

# CONFINEMENT

This applies with the setting *confine*, which is on by default.

With Landlock, *murderd* gives up writing outside *data*, *store.bodies*, _/var/tmp_,
_/dev/shm_, *TMPDIR*, *KRB5RCACHEDIR* and the directory of an SQLite account source. The environment
variable *MURDER_WRITABLE* lists further paths, separated by colons. All must exist and be
mounted at the start. With seccomp, it gives up system calls that no mail server needs.
*murderctl status* has a note for a node that lacks either, or that runs as root. A service manager must allow the calls
*seccomp*(2) and those of *landlock*(7).

PAM modules run in children of the process _murderd-pam_, which is not confined.
Turning PAM on takes a restart, and so does an SQLite database in WAL mode in a new
directory. Such a reload is refused.

If a message makes a job of _murder-sandbox_ fail, it is still stored. It is filed
without the user's scripts and those of *sieve.after*, calendars ignore it, and the
search index leaves it out. SEARCH, SORT, THREAD and FETCH may fail where they need its
content. After three failures, the node does not try that job again until it restarts.

# LOGINS

A connection belongs to the account that logged in, not to its name. *murderctl
user passwd* and *user remove* close that user's connections on
every node that can reach a majority. A node without a majority keeps accepting
the old password and the removed user until *login.stale_max* expires, and then
closes all connections that are logged in. Logins of administrators and proxies, to MUPDATE and
LMTP, and for SMTP AUTH always need a majority. *murderctl status* and the status page on
localhost need no login.

Failed logins are counted for all protocols together, and
for all nodes that reach each other. An IPv6 /64 counts as one address.

- After *login.failures_per_connection*, the connection is closed.
- Above *login.failures_per_user*, the address gets one attempt for that user
  every 5 seconds.
- Above *login.failures_per_address*, the address gets one attempt every 2
  seconds, shared by all users who have not logged in from it in the last week.
- When a user has three times *login.failures_per_user* failures from all
  addresses together, addresses that are new for that user get one guess a
  minute.

A password that has failed for the same user within the last hour is a _repeat_, as from a
device that has the old one. It counts only for its connection. With an account source or a
foreign backend, repeats take turns among themselves, at the same limits. SCRAM does not show
the password, so each of its failures counts.

A throttled attempt waits up to 15 seconds for its turn. After that it gets BYE,
even if its password is correct. Failures from one address never delay a correct
password from another.

An untrusted address has at most 16 checks of stored passwords under way at a node, and
as many each at account sources, of OAuth tokens and of Kerberos tickets.
Further ones wait, and are throttled unchecked if those fail. Addresses take
turns at the threads that check passwords and tokens.

Logins from *limits.trusted_networks* and over Unix sockets never wait for a turn;
only the reply to a wrong password gets slower. A trusted webmail host or proxy
must therefore limit password guessing itself.

A user who lives on a foreign backend (see *murderctl backend add*) is logged in
there, and the node relays the session. The backend checks the password, and the
throttle applies as above. See also *login.learn* in *murderd.conf*(5).

Clients that use GNU SASL, such as Debian's mutt, cannot do SCRAM with a password
that contains a character newer than Unicode 3.2, such as ₹ or an emoji. Configure
them to use PLAIN (mutt: *set imap_authenticators = plain*).

A proxy or administrator (*murderctl user set*) logs in for another user with
the SASL authorization identity, or with the name _user_\*_admin_. A proxy cannot
log in for an administrator. A node without the role frontend admits no other
users, and no application password. Proxies and administrators can also log in
to LMTP, which does not require it.

# DELIVERY

LMTP adds *Return-Path* and *Received* to every message. It adds *Delivered-To*
only if the message has one recipient: several recipients share one stored copy,
in which that field would disclose Bcc recipients. To get it always, configure
the MTA to send one recipient at a time (Postfix:
*lmtp_destination_recipient_limit = 1*).

As in Cyrus, the address _+news.local@example.org_ means the shared mailbox
_news.local_. It takes mail only if _anyone_ has the right _p_ in it.

A message that does not fit in a recipient's quota gets 452 after DATA, or 552 with
*lmtp.bounce_over_quota*.

The other permanent refusals are for an unknown or disabled recipient, a message
or group past a limit, Sieve's *reject*, and the refusal of a foreign backend.
Any failure gets a temporary one. So does every unknown recipient until the
cluster has an account source, a backend, or a user with a mailbox other than
_postmaster_.

An MTA that misses the 250 reply sends the message again. The node replies 250
without storing a second copy if all of these are true:

- The message arrives with a Message-ID or Received field.
- Its bytes, its envelope sender, the mailbox and its owner's name are the same as
  before.
- The first copy is still in that mailbox and is not marked \\Deleted.
- The first copy is younger than *lmtp.duplicate_window*.

Sieve scripts run at delivery; see _docs/sieve.md_. For a message that a script has
filed elsewhere, the first copy is the one in that folder. If the script has left
the user no copy, the third condition does not apply.

# TLS

Clients can resume a TLS session for 12 hours, on any node of the cluster. Each
node encrypts session tickets with a key that it replaces every 12 hours, and sends
it to the other nodes. The keys are kept in memory only,
for 24 hours.

# HTTP

*listen.monitor* serves these paths, for GET and HEAD. It is open from the start of
the process to its end, and its connections do not count for *limits.connections*.

*/*
	The status page. It loads */status.css* and */status.js*, and polls
	*/status.json*, whose format may change.

*/metrics*
	Metrics in the text format of Prometheus.

*/health/live*
	Always 200.

*/health/ready*[?role=_role_]
	200 if the node should get new clients. Otherwise 503, and the body begins
	with the reason and a colon: *starting*, *stopping*, *no_majority*, *cut_off*,
	*no_accounts*, *wrong_role*, *draining*, *disk_full*, *map_full*,
	*disk_stalled*, *disk_slow*,
	*disk_errors*, *connections* or *descriptors*. The _role_ is *frontend* (the default),
	*backend* or *master*. With 200 the body is *ready*, or begins with *degraded*
	if some users' mail is out of reach and no other node does better.

*/health/settled*
	Readiness of a frontend for an orchestrator. Like */health/ready*, but 503
	with the reason *catching_up* until the node has caught up once since its
	start. A node that can still serve gets 200 if no other frontend does better,
	as when all disks are full. With 200 the body is *settled*.

*/nginx/auth*
	The server for *auth_http* of NGINX's mail proxy. It needs
	*nginx.secret_file*. The status is 200 for a right or wrong password, and 503
	if another node should be asked.

*/*, */status.json* and */metrics* need the login of an administrator, by Basic
authentication. Without TLS they answer 403, unless *login.plain_without_tls* or
*login.plain_networks* allows the login. Two kinds of client need no login:

- One on this machine that names localhost or a loopback address in the Host
  field and shows no sign of a proxy, unless *monitor.always_login* is set.
- For */metrics*, one in *monitor.metrics_networks*.

# CALDAV AND CARDDAV

*listen.dav* and *listen.davs* serve calendars and address books under */dav/*, to
which */.well-known/caldav* and */.well-known/carddav* redirect. Every request needs
Basic authentication, or a Bearer token if OAuth is set up. A changed password or a
disabled account counts from the next request; a change in an account source, and the
expiry of a token, within a minute.

A connection counts for the same limits as one of IMAP. Its log lines have
*proto=dav*. A request that fails with a status other than 401, 404, 405 or 412 is
logged as *event=refused*, with *command*, *status*, *reason* and *path*. All others
are *event=request*, at level "debug". If the outcome of a write is unknown, the
connection is closed without a response, and the status in the log is 0.

# JMAP

*listen.jmap* and *listen.jmaps* serve the session at */.well-known/jmap*, and the
rest under */jmap/*. Logins, limits and unknown outcomes are as for DAV, but an
application password is also a Bearer token. A login needs the protocol _imap_, and
sending needs _smtp_ too.

Log lines have *proto=jmap*. A method error is *event=refused* with the method as
*command* and the error's type as *reason*. A message that is queued is
*event=submission*, with *user*, *from*, *recipients* and *size*. A failed request
to a push service is *event=push_failed*, and the end of a push subscription
*event=push_ended*. Both have *subscription*, *user* and *reason*.

# LOG

Log lines about clients consist of _key=value_ fields. They start with *event*,
*conn* (a connection id that is unique in the cluster), *proto*, *ip* and *port*.
For a Unix socket they have *ip=unix*, *pid* and *uid*.

A value with spaces or other special characters is quoted. Inside the quotes,
\\x_NN_ stands for a quote, a backslash or an unprintable byte. Passwords and
tokens are never logged.

If the reader of standard error falls behind, lines wait in memory. Beyond a
limit they are dropped, and an error line later says how many.

## Sessions and administration

*event=login*
	A successful login. Fields: *user*, *mech*, *tls*. After a login for another
	user, *by* is the proxy or administrator, here and in *event=logout*. Behind
	a load balancer or an IMAP proxy, *via* is its address.
	*client* is the program, if it has named itself by then; *event=logout* has it too.
	A relayed session has *backend*. SMTP AUTH at *listen.auth* has *proto=smtp*,
	the SMTP client in *ip* and the MTA in *via*, and no *event=logout*.

*event=login_failed*
	A failed login, at level "warn". The *reason* is one of:

	- *credentials*: wrong user name or password, or the own password of a user
	  with two-factor login outside the pages
	- *repeated*: the same, with a password that has just failed for this user. Logged at
	  level "info", within the limit of *event=refused*
	- *second_factor*: the password is right, but the code is wrong or used
	- *disabled*: the account is disabled
	- *protocol_disabled*: this protocol is turned off for the user
	- *app_password_protocol*: the application password is for other protocols
	- *identity_changed*: the account source may have given this name to another person
	- *account_source*: the page needs *account.ldap* or *account.pam_service*
	- *no_password_version*: the page could not notice a new password in the source
	- *authzid*: the user may not log in for the one named in *for*, or that one
	  does not exist
	- *not_frontend*: the node admits only proxies and administrators
	- *address_of_another*: LDAP gives the requested address to another user
	- *not_proxy*: only proxies and administrators may log in to LMTP
	- *not_admin*: only administrators may see the status page or log in to the API
	- *no_grant*: the user may not use MUPDATE; see *murderctl mupdate allow*
	- *no_majority*: the node cannot tell whether the user may use MUPDATE

*event=logout*
	The end of an authenticated connection. Fields: *reason*, *user*,
	*duration_ms*, *commands*, *bytes_in*, *bytes_out*. With
	*reason=unauthenticate* the connection stays open, and the counts go on.

*event=crashed*
	At a start, at level "error": the process before it crashed. Fields: *time*
	(Unix time), *release*, *signal*, *thread*, and as far as known *task*,
	*step*, *mailbox_id*, *uid*, and the *group* and *index* of a log entry. A
	backtrace follows.

*event=set_aside*
	A *task* leaves out a message that has crashed the node three times. Fields:
	*mailbox_id*, *uid*.

*event=job_failed*, *event=sandbox_output*
	A *task* has failed in the sandbox, for a *reason*. Fields: *mailbox_id*,
	*uid*. Each *line* of the worker's backtrace comes before it.

*event=document_unread*
	Searches do not see all of a message's attached documents, for a *reason*.
	Fields: *mailbox_id*, *uid*.

*event=account*, *event=account_failed*
	The node has changed the account of *user*, or could not, for a *reason*.
	*change* is _created_, _identity_, _reserved_, _quota_, _groups_,
	_hash_upgraded_, or _address_released_ for the kept *alias*. _gone_, _replaced_,
	_renamed_ (*perhaps_to* a name) and _present_ say how it stands with its source.
	*domain=not_hosted* marks a new account in an outside domain.

*event=forward_queued*, *event=forward_failed*
	Mail to the alias or LDAP group *recipient* was queued for its members *to*, or
	was not, for a *reason* such as a mail loop.

*event=members_left_out*
	*count* members of the LDAP *group* get none of its mail.
	*murderctl user test* with the group's address names them.

*event=learned*, *event=learn_failed*
	*login.learn* has stored the password of *user* that *backend* accepted, or
	could not, for a *reason*. The login goes on in both cases.

*event=session_moved*
	A session of *user* that was relayed to *backend* continues in this cluster.

*event=disconnect*
	The end of a connection that never logged in, at level "debug".

*event=refused*
	A command, login or connection was refused. The *reason* *throttled* means
	too many failed logins, *repeated* the same for a repeat, *no_majority* that the node's
	copy of the account may be out of date, and *overloaded* that too many tasks wait for a worker.
	Each thread logs at most 100 such lines per second, and as many for *throttled*.
	One connection gets at most half of them. *left_out* counts the suppressed lines.

	For a *command* of a *user*, *object* is its mailbox, message, script or JMAP id.
	*malformed=yes* marks a BAD of IMAP, and an unknown or wrong command of another
	protocol. FETCH, STORE, STATUS, SELECT, EXAMINE and ENABLE have their *arguments*.
	Of an unknown command only a name such as XAPPLEPUSHSERVICE is shown there.

	The REST API logs *api_token* for a missing or wrong token, and *api_denied*
	for a *command* that the *caller* may not run. *api_login* is the token of an
	administrator's login that is wrong or has ended.

	*needs_code* means that a user with two-factor login has given the right password
	and no code yet, and *too_many_codes* that the user must wait after wrong ones.
	*no_secrets_key* means that this node cannot check a code for now, and
	*secret_lost* that no node can.

	*source_unavailable* means that an account source, OAuth or Kerberos gave no answer
	about a login or a recipient; *error* says why. *name_is_alias* means that one
	of their users gets no account, because an alias has the name, and
	*settings_differ* that a majority has other account sources than this node.
	*maybe_renamed* means that another account may be the user's. *ldap_members*
	means that an LDAP address has no users, or too many.

	A login on a foreign *backend* is refused with one of these reasons, and
	*error* has the details:

	- *backend_unavailable*: it cannot be reached, or fails temporarily
	- *proxy_user*: the login needs a proxy user, and there is none or the
	  backend refuses it
	- *no_record*: a user of a Cyrus backend could not be added to the directory
	- *proxy_loop*: the login has passed through too many proxies, or too many
	  logins of the user wait for the backend

*event=backend_failed*
	A session's connection to a Cyrus *backend* has failed or ended. Fields:
	*user*, *reason*. These lines count towards the limit of *event=refused*.

*event=backend_unchecked*
	A POP3 or ManageSieve session changes an account on a *backend* without the
	check for a second login name of a migrated account. Fields: *user*, *reason*.
	These lines count towards the limit of *event=refused*.

*event=proxy_refused*
	A connection to a listener with *proxy_protocol* was closed. Fields:
	*listener*, *ip* and *port* of the peer, *reason* (*untrusted*, *bad_header*
	or *timeout*), *detail*. A peer that closes without sending anything is not
	logged.

*event=nginx_refused*
	A request for _/nginx/auth_ failed because of the setup. Fields: *ip*,
	*reason* (*secret*, *request* or *no_frontend*), *detail*. At most one line
	per second is logged.

*event=password_change*
	A user has set a new password on the account page. Fields: *result*, *user*.

*event=two_factor*
	A user has used or changed two-factor login. Fields: *action* (_login_, _on_,
	_new_recovery_codes_ or _off_), *result*, *user*, and *recovery_code* if one was used.

*event=admin*
	A *murderctl* command that changes something or reads mail. Fields:
	*caller*, *command*,
	*result* and the command's arguments. The caller is _unix:_ and a user id,
	or _api:_ and the name of a token for a request to the REST API.
	After an administrator's login to the API it is _admin:_ and the user. A request
	that is limited to a domain has *within*.
	For the account page it is _account:_ and the user.
	The result is _ok_, the name of an error, or
	_failed_ for a command that did not succeed in full. A count after the arguments
	says what was left out: *incomplete*, *failed*, *skipped*, *refused*, *pending*,
	*not_restored*, *missing_count* or *problem_count*. With *outcome=unknown*, the
	part that failed may have taken effect.

*event=user_add*, *event=user_rename*, *event=user_remove*
	An administrator has changed a user over IMAP. Fields: *user*, *by*, and *to*
	for a rename.

*event=migrated*
	A user or shared folder was switched from a foreign backend. Fields: *name*,
	*from*, *folders*, *messages*, *bytes*, *losses* (errors accepted with
	*--accept-loss*) and *held_ms*.

## Changes to mail and folders

In these events *user* is who made the change, and *by* a proxy that logged in
for that user. Lines of *murderctl* and of expiry have *caller* instead. The
folder is *mailbox* as its *owner* sees it; a shared one has its internal name.
*outcome=unknown* marks a change that may not have taken effect.

*event=expunge*
	Messages were removed, also by POP3 or REPLACE. Fields: *count*, *uids*. A
	long list continues on further lines.

*event=move*
	The same for MOVE, with *to_owner* and *to*. The new UIDs count up from
	*to_uid*.

*event=mailbox_delete*, *event=mailbox_rename*
	A client has deleted a folder, calendar or address book, or has renamed a
	folder (*to_owner*, *to*).

*event=acl*
	A client has changed an ACL. Fields: *identifier* and *rights* as in SETACL, or
	the whole *acl* if WebDAV has replaced it.

*event=expiry_incomplete*
	Expiry has failed in some *folders*, and tries again in its next pass. Fields:
	the *first* of them, and its *error*.

## Deliveries

Each LMTP recipient gets one line, or one for each action of a Sieve script. Its
*conn* equals the *id* in the 250 reply.

*event=delivery*
	The message was stored. Fields: *recipient*, *user*, *mailbox*, *uid*,
	*size*, *message_id*, *sender*. After a script, *sieve* is _keep_ or
	_fileinto_, and *script* and *line* name the rule.

*event=duplicate*
	The message was a retry and was not stored again. *uid* is the UID of the
	first copy, or 0 if a script has left none.

*event=sieve*
	A script has taken the *action* _discard_, _redirect_, _vacation_, _notify_
	or _reject_, by the rule in *script* and *line*.
	*to* is the recipient of the mail that was queued. *skipped* says why no
	vacation reply is sent.

*event=sieve_error*
	A script or one of its actions has failed. Fields: *script*, *line*, *reason*.

*event=policy*
	*listen.policy* has refused a recipient or could not check it. Fields: *result*
	(_refused_ or _unchecked_), *user* (the SMTP login), *to*, *size*, *reason*, *sender*.

*event=sending_limit*
	A user has reached the sending limit of this hour. Fields: *user*, *mail* (_own_ or
	_automatic_), *limit*.

*event=quota_warning*
	A warning was stored. Fields: *user*, *percent*.

*event=domain_quota*
	A domain has become full or has room again. Fields: *domain*, *full*,
	*bytes*, *messages*.

*event=spam_training*
	rspamd has taken a message. Fields: *class* (_spam_ or _ham_), *result*
	(_learned_ or _skipped_), *user*, *reason*, *receiver*.

*event=imip_not_applied*
	The mail with this *message_id* was delivered to _user_, but its invitation or reply was not
	applied to the calendar. _reason_ says why.

*event=imip_deferred*
	The same after a temporary failure. The MTA has got 451, and its retry is applied.

*event=entry_failed*
	The sandbox has failed to process the event or card with the name _entry_, in the
	calendar or address book *mailbox_id*.

*event=invitation_failed*
	An invitation, reply or cancellation from _user_ was not delivered to the address
	_to_. _status_ is its SCHEDULE-STATUS, and _uid_ names the event.

*event=meeting_record_incomplete*
	Some mail about the event _uid_ of _user_ is not remembered; _reason_ says why. A
	late or repeated invitation can then undo a newer change, or bring back a deleted
	event.

*event=events_deferred*, *event=events_dropped*
	Events will be sent later, or never. Fields: *receiver*, *group*, *count*,
	*reason*.

*event=submission*
	A *user* has sent mail by JMAP. Fields: *from*, *recipients*, *size*, *message_id*.

*event=outgoing*
	An attempt to send a queued message, on the leader of its group. Fields: *id*,
	*kind*, *user*, *to*, *reason*, and *result*: _sent_, _deferred_, _refused_,
	_expired_, or _unknown_ for a reply that may not have been sent. With
	*stored=INBOX*, a redirect has gone back to its user. The kind _bounce_ tells
	a sender that a member of an alias or LDAP group was not reached. A _list_
	is a copy for up to 500 members, of whom *to* names ten. The kind
	_invitation_ is a calendar message for an outside address, and _submission_
	is mail that a user has sent by JMAP.

*event=refused*
	The *command* (MAIL, RCPT or DATA) was refused. *reason* is the reply.

*event=forward*
	A foreign *backend* has accepted the message for *recipient*, with *reply*.

*event=probe*
	A probe of *murderctl cutover* has arrived, and is not stored. Fields:
	*recipient*, *message_id*.

*event=forward_lost*
	The connection to a *backend* ended after the whole message was sent.
	*event=delivery_unknown* follows.

*event=delivery_unknown*
	The outcome is unknown, so the node closes the connection without a reply
	and the MTA retries. There is one such line for the whole message.

## fail2ban

The filter _murder.conf_ is installed in _fail2ban/filter.d_ under the system
configuration directory (configure's *--sysconfdir*). It matches lines as
*murderd* writes them and as syslog or the journal stores them: wrong credentials
in any protocol, throttled logins, and missing or wrong tokens of the REST API. It
does not match *repeated* or *source_unavailable*. A ban closes the ports that the jail lists.
Example jail:

```
[murder]
enabled = true
port = imap,imaps,pop3,pop3s,sieve,https,submission,3905
logpath = /var/log/murderd.log
```

# HISTORY

For *murderctl log search*, each node keeps these events of its log for *log_history*,
whatever *log_level* is:

- *delivery*, *duplicate*, *delivery_unknown*, *sieve*, *sieve_error*, *forward*,
  *forward_queued*, *forward_failed*, *outgoing*, *submission*, *sending_limit* and
  *imip_not_applied*
- *expunge*, *move*, *mailbox_delete*, *mailbox_rename* and *acl*
- *admin*, *user_add*, *user_rename*, *user_remove*, *account*, *password_change*,
  *two_factor* and *migrated*
- *login*, *login_failed*, *refused* and *policy*. Of those with the same event, user
  and address, 100 an hour are kept, and the last has *more=yes*. A name without an
  account may be a password, so a failed login has *user=(unknown)* instead.

The user id of a Unix socket's peer is called *peer_uid* there. *event=admin* lacks
the words of searches, and *event=sieve_error* what its reason quotes.
*event=history_gap* stands for lines that were lost in the *duration_ms* before it. Its
*reason* is _overload_, _disk_, _damage_, _deleted_, _node_removed_ or _crash_.
A search of that period exits with status 1. So does one that may match a repeat that was not kept, or that
begins before a node's history does. Without *--since*, a search covers *log_history*.

The files are deleted up to a day after their time. The oldest go earlier if they take
over 4 GiB, or while less than twice *store.space_min* is free. They are not backed up.

# SIGNALS

*SIGTERM*, *SIGINT*
	Stop cleanly: stop accepting connections, send BYE to all sessions, flush
	all data to disk and create the file _clean_.

*SIGHUP*
	Read the configuration file and the certificates again, and log the result;
	see RELOADING in *murderd.conf*(5). Connections stay open.

# EXIT STATUS

*0*
	The daemon stopped cleanly.

*1*
	The daemon could not start. The reason is on standard error.

*2*
	Usage error.

*78*
	Another process is running as this node: the data directory is a copy, or a
	copy has replaced it. Do not restart the daemon; the systemd unit does not.

If memory runs out, a disk fails or an internal invariant is violated, the daemon
logs the reason and aborts with *SIGABRT*. It is safe to restart it, and the
systemd unit does so. A full disk does not end the daemon.

# UPGRADING

From the previous release, stop, upgrade and start one node at a time; the other
nodes keep serving. Before you go on to the next node, wait until
*murderctl status* shows that its replicas have caught up.

The cluster raises its feature level, and starts using the new features of a
release, once all members run that release. From then on an older *murderd* logs
an error and stops. *murderctl upgrade hold* keeps the level, and so the way back;
it works only from the previous release. The version is 0._level_._patch_.

If the cluster is below the previous release's level, stop all nodes, install the
new release on each, and start them. The cluster serves no client until its level
has risen. Meanwhile *murderctl status --json* has the key _awaits_upgrade_. If a
lost member or a hold keeps the level down, *murderctl status* names the command
that ends the wait.

*murderd* refuses to start beside a running member that is older than the previous
release. It exits with status 1, and leaves its data directory unchanged.

# FILES

_/etc/murder/murderd.conf_
	The configuration; see *murderd.conf*(5).

_/var/lib/murder_
	The default data directory. It contains:

	- _node_: the identity of this node
	- _cert.pem_, _key.pem_: its certificate and key for connections to other nodes
	- _clock_: the last accepted time, by which a jump is noticed
	- _last_majority_: from when *login.stale_max* counts; may be deleted
	- _welcome_: the other members of the cluster
	- _home_: where the directory was last used, by which a copy is noticed
	- _stamp_: by which a start notices copied files, and lets UIDs skip ahead
	- _detach_: the members that were given to *murderctl copy detach*
	- _lock_: locked by the running daemon
	- _bodies.audit_: progress of the checks of _bodies/_; may be deleted
	- _crashes_: a record of each crash, with its backtrace; may be deleted
	- _running_: by which a start notices a kill for lack of memory
	- _clean_: present only after a clean stop
	- _wal/_: the write-ahead log
	- _log_end_: how far the log is known to be durable
	- _directory/_: the database of the directory (group 0)
	- _g1/_, _g2/_, ...: the databases of the mail groups
	- _bodies/_: message bodies, unless *store.bodies* is set
	- _bodies.sole_: exists while no other node has the messages of some group
	- _bodies.volume_: the path in that setting at the last start
	- _history/_: the lines for *murderctl log search*; may be deleted
	- _search/_: the search index, which may be deleted at any time
	- _sort/_: a cache for SORT and THREAD, which may be deleted at any time
	- _quarantine/_: the databases of discarded replicas
	- _reserve/_, _\*.spare_: space that the node needs on a full disk
	- _tls/_: the default certificate and key for clients
	- _certificate/_: the cluster's certificate and its key
	- _secrets.key_: the key for second factors, DKIM keys and the passwords of backends
	- _admin.sock_: the default admin socket

# STANDARDS

## IMAP

IMAP4rev1 (RFC 3501) and IMAP4rev2 (RFC 9051), with these extensions (RFC numbers
in parentheses):

ACL and RIGHTS= (4314), APPENDLIMIT (7889), AUTH=PLAIN (4616), AUTH=LOGIN,
AUTH=SCRAM-SHA-256 and -PLUS (7677), AUTH=OAUTHBEARER (7628) and AUTH=XOAUTH2 (with
the *oauth* settings), AUTH=GSSAPI (4752, with *kerberos.keytab*),
BINARY (3516), CHILDREN (3348), CONDSTORE and QRESYNC (7162), CREATE-SPECIAL-USE
and SPECIAL-USE (6154), ENABLE (5161), ESEARCH (4731), ID (2971), IDLE (2177),
LIST-EXTENDED (5258), LIST-STATUS (5819), LITERAL+ and LITERAL- (7888), MOVE
(6851), MULTIAPPEND (3502), NAMESPACE (2342), OBJECTID (8474), QUOTA with
QUOTASET and the resources STORAGE and MESSAGE (9208), SASL-IR (4959),
SEARCHRES (5182), STATUS=SIZE (8438), UIDPLUS (4315), UNSELECT (3691),
UTF8=ACCEPT (6855), WITHIN (5032).

Also CATENATE (4469), COMPRESS=DEFLATE (4978), LIST-METADATA (9590),
LIST-MYRIGHTS (8440), METADATA (5464), REPLACE (8508), SAVEDATE (8514),
SEARCH=FUZZY (6203), UNAUTHENTICATE (8437) and XLIST.

- METADATA needs the right *l* and one of *r s w i p*. Setting a shared entry
  needs *w*; for the server it needs an administrator of the cluster or
  *murderctl metadata set*. With the right *a*, the value _true_ in
  _/shared/vendor/cmu/cyrus-imapd/sharedseen_ gives all users of a mailbox one
  \\Seen flag.
  The owner of a mailbox sets its special use with _/private/specialuse_. Changes
  are reported by NOTIFY, not after ENABLE METADATA.
- CATENATE takes URLs without a server name, of any mailbox that the user may
  read. The URLs of one command may add up to four times *message_max*.
- REPLACE is atomic within one user's mailboxes. Otherwise a failure may leave
  both messages, and closes the connection.
- SAVEDATE is the time of the APPEND, COPY, MOVE, delivery, migration or restore
  that put the message into its mailbox, in UTC.
- FUZZY searches for each word in the text that a reader sees; see
  _docs/search.md_. All matches have the RELEVANCY 100.
- XLIST shows \\Inbox, and has \\AllMail, \\Spam and \\Starred for \\All, \\Junk and
  \\Flagged.

For sorting and searching: SORT, THREAD=ORDEREDSUBJECT and THREAD=REFERENCES
(5256), THREAD=REFS (as in Dovecot), SORT=DISPLAY (5957), ESORT, CONTEXT=SEARCH and CONTEXT=SORT (5267),
MULTISEARCH (7377), PARTIAL (9394), PREVIEW (8970).

NOTIFY (5465) has all events except AnnotationChange, for mailboxes in any mail
group. It goes on when a node dies that stores them.

- *inboxes* is the same as *personal*. A group with NONE overrides the others.
- Fetch items of MessageNew never set \\Seen.
- Without a *selected* group, as after NOTIFY NONE, changes of the selected
  mailbox are reported only by NOTIFY SET and by commands that write to it.
- A mailbox whose group has no majority is reported when the group is back.
- Above a limit of _docs/limits.md_, the client gets NOTIFICATIONOVERFLOW.
- Mailboxes on other servers cannot be watched. NOTIFY is not offered while
  Cyrus backends hold mailboxes, and a client that already uses it gets
  NOTIFICATIONOVERFLOW when it would need one of them. A relayed user has the
  NOTIFY of the backend, if any.

Behaviour and limits that clients can notice:

- Only sessions of IMAP4rev1 see and take the \\Recent flag. Sessions that open a
  mailbox at different nodes within a second may both get it. STORE rejects it
  with BAD, and APPEND ignores it.
- COPY and MOVE into another user's or a shared tree keep only the \\Seen flag of
  the user who gives the command. Within a tree they keep that of each user.
- RENAME into another user's or a shared tree may have to copy the mail between
  nodes. The folder stays in use meanwhile.
- Moving a folder out of another user's tree needs the right *x* on all its
  subfolders. If it, or a public folder, goes to a user or another domain, each
  also needs *r* or *a*. INBOX can be renamed only within its tree.
- In the new tree, _owner_ gets all rights if the new owner could not read the
  folder, until it leaves again. _anyone_ keeps only *p* if it could mean more
  users there, also when a user is renamed. Other ACL entries stay.
- A missing parent below a public or another user's folder is not created.
- APPEND and LMTP store a bare LF as CRLF. A binary literal (RFC 3516) is stored
  unchanged. In LMTP's DATA only CRLF ends a line, so a dot after a bare LF is
  kept and never ends the message.
- After login, a command line is limited to 1,088 KiB and each string in it to
  128 KiB.
- A message can have 128 keywords, and a mailbox 4,224 different ones. STORE and
  APPEND refuse further ones. COPY, MOVE and deliveries leave them out, and
  each replica logs "stored without keywords" with the mailbox's id, which
  *murderctl --json mailbox list* shows.
- APPEND refuses an empty message, and a NUL unless the literal is binary. LMTP
  accepts a NUL.
- BODY[] and its sections return a NUL as the byte 0x80. BINARY returns the NUL.
- FETCH of a message that another connection has expunged ends with
  OK [EXPUNGEISSUED].
- For Cyrus frontends, LOCALAPPEND is accepted as APPEND, and FETCH knows the item
  RFC822.PEEK.
- In IMAP4rev1, message/global is shown as a part without subparts.
- Once the parsed structure of a message reaches 8 MiB, its remaining header
  fields are not parsed.
- Searches and reads share the worker threads evenly between users, in slices of
  5 ms. One worker beyond *threads.workers* is reserved for logins and internal
  work.
- SEARCH, FETCH and LIST are cancelled when their client disconnects. A client
  that has closed only its sending side may get an untagged OK before the result.

## POP3 and ManageSieve

POP3 (RFC 1939) without APOP, with CAPA, TOP, UIDL, PIPELINING and RESP-CODES
(2449), STLS (2595), AUTH-RESP-CODE (3206) and SASL (5034); see _docs/pop3.md_.
ManageSieve (RFC 5804) without UNAUTHENTICATE; see _docs/sieve.md_. Both have the
SASL mechanisms of IMAP, and are logged with *proto=pop3* and *proto=sieve*.

## Sieve

Sieve (RFC 5228) with the extensions that _docs/sieve.md_ lists.

- *enotify* has the method mailto, and *mime* lacks *replace* and *enclose*. *regex*
  is POSIX extended syntax with \\w, \\s, \\d, \\b, \\< and \\>, without back references.
- *environment* has domain, host, location, name, phase and version. Dates are in the
  node's time zone by default. A missing *include* fails only when the script runs.
- Comparisons ignore the case of ASCII letters only, and *?* is one byte.
  *body :text* reads HTML without its markup.
- *duplicate* keeps ids for at most 7 days. The period of *vacation* is at most 90.
- *reject* cannot be combined with *keep*, *fileinto*, *redirect* or *vacation*.
- *reject* sends a notice if its reason is not one line of ASCII. Otherwise it
  refuses with 550, like *ereject*. For a member of an alias, both send a notice.
- *fileinto* also tries a name as modified UTF-7, and leaves out flags that the
  user may not set.
- Each action has the header edits that were made before it. Scripts cannot delete
  Received and Auto-Submitted, or change X-Sieve-Redirected-From, which stops loops.
- With *sieve.restrict_from*, a redirect fails if From, Sender or their Resent
  forms were edited to another's address. So does one of a colleague's message with
  an edited Subject or Reply-To.
- For a relay without SMTPUTF8, domains are sent as A-labels. A recipient with a
  non-ASCII local part needs that extension.
- Nothing that a removed user's scripts have queued is sent.
- A removed user's redirect waits in the queue for an undelete, until it expires, if it is
  the only copy of its message.
- *notify* takes up to 8 addresses, and sends nothing for mail with Auto-Submitted.
- *body :contains* searches parts of any size. Other matches, and the text of HTML, take
  up to 16 MiB; beyond that the script fails, and the message is kept.
- In a script that was stored with a warning, an invalid *:zone* or *:from* counts as
  the local zone or the user's address, and a test of an unknown date part is false.

## LMTP

LMTP (RFC 2033) with PIPELINING (2920), SIZE (1870), 8BITMIME (6152), SMTPUTF8
(6531), ENHANCEDSTATUSCODES (2034), CHUNKING (3030), STARTTLS (3207) and AUTH
(4954). XCLIENT takes only the attributes that detect loops between proxies: TTL,
as Dovecot sends it, and X-MURDER-CLUSTER.

Mail for users on foreign backends is forwarded; see _docs/backends.md_.

## CalDAV and CardDAV

CalDAV (RFC 4791), CardDAV (RFC 6352), WebDAV without locks (RFC 4918), access control
(RFC 3744), quotas (RFC 4331), current-user-principal (RFC 5397), extended MKCOL
(RFC 5689), sync-collection (RFC 6578), well-known URLs (RFC 6764) and getctag. With
*dav.scheduling* they include scheduling (RFC 6638, RFC 6047).

## JMAP

The core (RFC 8620), mail, submission and the vacation response (RFC 8621), and
quotas (RFC 9425).

## MUPDATE

MUPDATE (RFC 3656) with STARTTLS, and the Cyrus extensions COMPRESS and
PARTIAL-UPDATE.

# SEE ALSO

*murderctl*(8), *murderd.conf*(5)

The guides _docs/install.md_, _docs/operations.md_, _docs/upgrading.md_ and
_docs/limits.md_ in the source distribution.
