/*
 * Why settings of Dovecot and Cyrus are not mapped. The first row that matches
 * counts. CONVERT_NONE is only for what users cannot notice.
 */
#include "setup/convert_impl.h"

#define WHY_POP3 "POP3 has no such setting; see docs/pop3.md"
#define WHY_SIEVE "Sieve has fixed extensions and limits; see docs/sieve.md"
#define WHY_SENDMAIL "Murder sends mail only to smtp.relay"
#define WHY_PROCESSES "Murder is one process and sizes itself; see limits.*"
#define WHY_LOG "Murder logs to standard error; see log_level"
#define WHY_TLS "Murder always uses TLS 1.2 or later, with modern ciphers"
#define WHY_STORE "Murder has its own store"
#define WHY_INDEX "search.index needs no other settings"
#define WHY_CERTIFICATES \
	"IMAP clients log in with passwords or tokens, not certificates"

const struct convert_reason convert_dovecot_reasons[] = {
	{ CONVERT_LOSS, "!include*",
	  "other files are not read; use the output of `doveconf -nP`" },
	{ CONVERT_LOSS, "@*", "groups of settings are not expanded" },
	{ CONVERT_LOSS, "local remote",
	  "settings do not depend on the address; see login.plain_networks" },
	{ CONVERT_UNKNOWN, "pop3*", WHY_POP3 },
	{ CONVERT_NONE, "sieve sieve_dir", WHY_SCRIPTS },
	{ CONVERT_LOSS, "sieve_default_name",
	  "users do not see sieve.default_script among their scripts" },
	{ CONVERT_LOSS, "sieve_script sieve_discard",
	  "only scripts of the types before, after, default and global are "
	  "mapped" },
	{ CONVERT_LOSS,
	  "imapsieve* sieve_plugins sieve_pipe* sieve_filter* sieve_execute*",
	  "scripts run only at delivery, and start no programs; see "
	  "docs/events.md" },
	{ CONVERT_LOSS, "sieve_duplicate_*_period",
	  "`duplicate` remembers a message for 7 days, so scripts may discard "
	  "more; add :seconds to each such test" },
	{ CONVERT_LOSS, "sieve_vacation_default_period",
	  "`vacation` answers a sender once in 7 days; add :days or :seconds" },
	{ CONVERT_LOSS, "sieve_vacation_dont_check_recipient",
	  "`vacation` answers only mail that names the user or an alias in "
	  "the cluster; list other addresses in :addresses" },
	{ CONVERT_UNKNOWN, "sieve* managesieve* rejection_*", WHY_SIEVE },
	{ CONVERT_UNKNOWN, "sendmail_path", WHY_SENDMAIL },
	{ CONVERT_LOSS, "submission*",
	  "Murder has no submission service; use the MTA with listen.auth" },
	{ CONVERT_UNKNOWN, "lda lda_*", "Murder gets mail only over LMTP" },
	{ CONVERT_LOSS, "fts_tika fts_decoder*",
	  "SEARCH does not read PDF or office attachments" },
	{ CONVERT_NONE, "fts* language* textcat*", WHY_INDEX },
	{ CONVERT_NONE, "replicat* aggregator mail_replica director* dsync*",
	  "the nodes of a cluster replicate and route by themselves" },
	{ CONVERT_UNKNOWN, "doveadm*",
	  "tools that call doveadm must use murderctl" },
	{ CONVERT_LOSS, "quota_warning* quota-warning quota_over* warning",
	  "quota.warn_at takes percentages; other programs can get the event "
	  "quota.warning" },
	{ CONVERT_LOSS, "quota_status*",
	  "listen.policy answers DUNNO or quota.policy_reply" },
	{ CONVERT_LOSS, "lmtp_rcpt_check_quota",
	  "LMTP checks the quota after DATA; listen.policy checks it at RCPT" },
	{ CONVERT_LOSS, "quota_clone*",
	  "a panel gets the usage from `murderctl quota list --json`" },
	{ CONVERT_LOSS, "quota2 quota3 quota2_* quota3_*",
	  "use `murderctl quota domain` or `murderctl quota shared`" },
	{ CONVERT_LOSS, "antispam_*",
	  "set rspamd.url; docs/events.md also covers other spam filters" },
	{ CONVERT_LOSS, "push_notification*",
	  "use events.endpoints, which has another format" },
	{ CONVERT_NONE, "quota_vsizes quota_driver",
	  "Murder always counts the size that IMAP reports" },
	{ CONVERT_LOSS,
	  "quota_rule* quota_grace "
	  "quota_ignore quota_storage_* quota_message_* storage_extra "
	  "storage_percentage message_percentage",
	  "only the default quota of a whole account is mapped; a full user "
	  "can still move mail to Trash" },
	{ CONVERT_LOSS, "autoexpunge* expire*",
	  "only ages of personal folders are mapped; see docs/expiry.md" },
	{ CONVERT_LOSS, "mailbox autocreate* autosubscribe*",
	  "only the mailboxes of the personal namespace's section are mapped" },
	{ CONVERT_LOSS, "lazy_expunge*", "see store.keep_expunged" },
	{ CONVERT_LOSS, "acl acl_global* acl_groups",
	  "there are no global ACLs or groups; see docs/migration-checks.md" },
	{ CONVERT_NONE,
	  "acl_driver acl_user acl_anyone acl_shared_dict acl_sharing_map "
	  "imap_acl_allow_anyone mail_plugin_dir zlib* mail_compress* "
	  "mail_attribute* imap_metadata",
	  "ACLs, metadata and compression are built in" },
	{ CONVERT_LOSS, "mail_crypt* crypt_*",
	  "Murder does not encrypt its store; use disk encryption" },
	{ CONVERT_LOSS, "auth_policy* login_access_sockets *postlogin",
	  "logins ask no policy server and run no scripts" },
	{ CONVERT_NONE,
	  "*log_path log_* *_debug auth_debug* *verbose auth_verbose* "
	  "verbose_* syslog_* *log_format login_log* mail_log*",
	  WHY_LOG },
	{ CONVERT_NONE, "stats* old-stats metric",
	  "metrics are at /metrics of listen.monitor" },
	{ CONVERT_NONE,
	  "*_uid *_gid *_group mail_access_groups extra_groups user group "
	  "default_*_user",
	  "all mail belongs to the one system user in the setting `user`" },
	{ CONVERT_UNKNOWN, "mail_max_userip_connections",
	  "Murder counts users and addresses separately; see limits.*" },
	{ CONVERT_NONE,
	  "mail_location mail_driver mail_home mail_*path mail_fsync "
	  "mail_nfs_* mail_cache* mail_*cache_fields mail_prefetch* "
	  "mail_attachment_dir mail_temp* maildir_* mbox_* mdbox_* "
	  "mailbox_list* location mmap_* lock_method",
	  WHY_STORE },
	{ CONVERT_NONE, "subscriptions",
	  "each user has one list of subscriptions" },
	{ CONVERT_NONE,
	  "process_* service_count client_limit vsz_limit default_*_limit "
	  "restart_request_count chroot idle_kill auth-worker anvil dict* "
	  "indexer* config log imap-hibernate base_dir state_dir",
	  WHY_PROCESSES },
	{ CONVERT_LOSS, "ssl_verify* auth_ssl_* *request_client_cert",
	  WHY_CERTIFICATES },
	{ CONVERT_UNKNOWN, "ssl_ca ssl_client_ca*", WHY_CERTIFICATES },
	{ CONVERT_UNKNOWN, "ssl_protocols ssl_min_protocol", WHY_TLS },
	{ CONVERT_NONE,
	  "ssl_cipher* ssl_*ciphers ssl_*dh_file ssl_dh* dh_file "
	  "prefer_ciphers ssl_options ssl_curve_list",
	  WHY_TLS },
	{ CONVERT_UNKNOWN, "ssl_*", WHY_TLS },
	{ CONVERT_NONE, "auth_cache*", "see login.remember" },
	{ CONVERT_NONE, "*iterate_query",
	  "it counts only beside the user_query that is converted" },
	{ CONVERT_LOSS, "auth_master_user_separator",
	  "the separator is always *" },
	{ CONVERT_LOSS, "auth_username_format auth_username_translation",
	  "names are case-insensitive, and otherwise not rewritten; "
	  "default_domain lets users leave out one domain" },
	{ CONVERT_LOSS, "auth_bind_userdn *bind_userdn scope ldap_scope",
	  "Murder searches the subtree with ldap.filter and binds as the "
	  "user" },
	{ CONVERT_UNKNOWN,
	  "pass_attrs user_attrs iterate_* user_filter fields "
	  "default_pass_scheme deref",
	  "Murder searches the subtree with ldap.filter and binds as the "
	  "user" },
	{ CONVERT_UNKNOWN, "userdb", "Murder keeps its own list of users" },
	{ CONVERT_UNKNOWN, NULL, "Murder has no such setting" },
};

const struct convert_reason convert_cyrus_reasons[] = {
	{ CONVERT_LOSS, "@include",
	  "other files are not read; name that file as well" },
	{ CONVERT_LOSS, "*_allowplaintext",
	  "this is not set for each service; see login.plain_networks" },
	{ CONVERT_UNKNOWN, "pop* allowapop", WHY_POP3 },
	{ CONVERT_NONE, "sievedir sieveusehomedir", WHY_SCRIPTS },
	{ CONVERT_LOSS, "autocreate_sieve_folders autosievefolders",
	  "sieve.create_folders applies to all folders or to none" },
	{ CONVERT_NONE, "autocreate_sieve_script_compile*",
	  "Murder compiles scripts by itself" },
	{ CONVERT_UNKNOWN, "sieve*", WHY_SIEVE },
	{ CONVERT_UNKNOWN, "sendmail* smtp_*", WHY_SENDMAIL },
	{ CONVERT_LOSS, "jmap*",
	  "JMAP has other settings: listen.jmaps and the section jmap" },
	{ CONVERT_UNKNOWN, "http* caldav* carddav* dav*",
	  "DAV needs only listen.davs, and JMAP listen.jmaps" },
	{ CONVERT_UNKNOWN, "news* nntp* allownewnews partition-news",
	  WHY_NEWS },
	{ CONVERT_UNKNOWN,
	  "mupdate_* proxy_authname proxy_password *_authname *_password "
	  "*_mechs serverlist defaultserver allowusermoves",
	  WHY_MURDER },
	{ CONVERT_NONE, "sync_*",
	  "the nodes of a cluster replicate by themselves" },
	{ CONVERT_NONE, "search_* squat*", WHY_INDEX },
	{ CONVERT_NONE,
	  "configdirectory *partition partition-* metapartition* archive* *_db "
	  "*_db_path proc_path temp_path *lockpath hashimapspool fulldirhash "
	  "umask singleinstancestore improved_mboxlist_sort",
	  WHY_STORE },
	{ CONVERT_UNKNOWN, "expunge_mode delete_mode deletedprefix",
	  "see store.keep_expunged and store.keep_deleted" },
	{ CONVERT_LOSS, "lmtpsocket", WHY_SOCKET },
	{ CONVERT_LOSS, "mailnotifier event_*",
	  "Murder sends no events to other programs" },
	{ CONVERT_NONE, "*socket", "Murder has no helper daemons" },
	{ CONVERT_NONE, "syslog_* debug* auditlog", WHY_LOG },
	{ CONVERT_LOSS, "tls_require_cert", WHY_CERTIFICATES },
	{ CONVERT_UNKNOWN, "tls_client_* tls_ca_*", WHY_CERTIFICATES },
	{ CONVERT_UNKNOWN, "tls_* tlscipher*", WHY_TLS },
	{ CONVERT_UNKNOWN, "sasl_minimum_layer sasl_maximum_layer",
	  "Murder uses TLS instead of SASL security layers" },
	{ CONVERT_LOSS, "ldap_group_dn",
	  "add the condition to ldap.filter, or all users can log in" },
	{ CONVERT_LOSS, "auth_mech unix_group_enable",
	  "ACL groups come from LDAP or from murderctl; see docs/users.md" },
	{ CONVERT_LOSS, "lmtp_fuzzy_mailbox_match",
	  "a +detail must name its folder exactly" },
	{ CONVERT_LOSS, "postuser",
	  "shared folders have no addresses; use a user with a Sieve script" },
	{ CONVERT_LOSS, "defaultacl",
	  "new shared folders get no default ACL from a setting" },
	{ CONVERT_NONE, "lmtp_downcase_rcpt username_tolower",
	  "user names are always case-insensitive" },
	{ CONVERT_UNKNOWN, "virtdomains",
	  "user names may always have a domain; docs/users.md shows how to "
	  "separate domains" },
	{ CONVERT_UNKNOWN, "allowanonymouslogin",
	  "Murder has no anonymous login" },
	{ CONVERT_LOSS, "quotawarn*",
	  "quota.warn_at warns by a message, and not by an IMAP alert" },
	{ CONVERT_NONE, "prefork maxchild maxfds babysit maxforkrate",
	  WHY_PROCESSES },
	{ CONVERT_UNKNOWN, NULL, "Murder has no such setting" },
};
