"""Why no driver takes a node to these limits."""

REASONS = {
    "Only the configuration, or a file that it names, reaches it.": """
        DEFAULT_FOLDER_NAME_MAX IO_TLS_PAIRS_MAX PASSWD_FILE_MAX
        SETTINGS_ENDPOINTS_MAX SIEVE_SCRIPT_MAX SITE_CHAIN_MAX SITE_GLOBAL_MAX
        SQL_PARAMETERS_MAX LOGIN_PROXY_TTL EXTERNAL_LISTED_MAX
        PASS_NAMES_PER_S ACME_NAMES_MAX BOOTSTRAP_MEMBERS_MAX
        KEY_FILE_MAX KEY_RING_MAX S3_PREFIX_MAX""",
    "It bounds what an administrator enters.": """
        AUTH_HASH_MAX CONF_ENTRIES_MAX CONF_FILE_MAX CTL_DAV_FILE_MAX
        DIRECTORY_BACKENDS_MAX DIRECTORY_BACKEND_CA_MAX PROFILE_FULL_NAME_MAX
        ALIAS_FOLDERS_MAX LIST_MEMBERS_MAX SEND_AS_USERS_MAX
        ROSTERS_OF_USER_MAX ROSTER_NAME_MAX USER_FILE_MAX IO_TLS_BUNDLE_MAX""",
    "It bounds a command or page that only an administrator can use.": """
        BACKUP_DOCUMENT_MAX DIRECTORY_MOVES_MAX HISTORY_POINTS STORAGE_FILE_MAX
        MAILGROUP_MOVE_MAILBOXES_MAX PEOPLE_RENAME_ROWS_MAX QUEUE_LIST_MAX
        JOB_PROBLEMS_MAX OBJECT_QUERY_NAMED INSPECTION_NAMED_MAX CATCH_UPS_MAX
        RECENT_EVENTS_MAX SESSIONS_LISTED_MAX STORE_JOURNAL_MAX
        BLOBS_ADDING_PACKS_MAX BLOBS_BUCKET_PACKS_MAX BLOBS_DIRECTORY_PACKS_MAX
        UNEXPUNGE_LIST_MAX ADMIN_LOG_ROWS_MAX DOMAIN_RENAME_MEMBERS_MAX
        LOG_SEARCH_NAMES_MAX TRACES_MAX TRACES_OF_DOMAIN_MAX""",
    "It bounds a migration, which an administrator starts.": """
        COMPARISON_USERS_MAX DOWNLOAD_SCRIPTS_MAX MIGRATOR_READERS_MAX
        OLD_VIEW_FOLDERS_MAX PULL_MESSAGES_MAX UIDLS_PARTS_MAX UIDLS_PART_MAX
        UIDL_MAX""",
    "It bounds the cluster's layout, or upkeep that no client can start.": """
        BODY_GATHER_MAX
        BALANCE_MOVES_MAX COMPACTION_BACKLOG_MAX COMPACTION_BUFFER_MAX
        DIRECTORY_GROUPS_MAX DIRECTORY_NODE_NAME_MAX IDENTITY_GROUPS_MAX_HERE
        OFFSITE_LOG_LINES_MAX OFFSITE_PROBLEM_MAX
        PEERS_MAX store.import_rate store.wal_keep""",
    "It bounds what another server of the site sends.": """
        S3_GET_MAX S3_OBJECT_MAX S3_REPLY_MAX
        FOREIGN_ACL_MAX FOREIGN_NAME_MAX RECORD_FIELD_MAX TOKEN_DOCUMENT_MAX""",
    "It takes mailboxes on many backends, or many connections of the MTA.": """
        FORWARD_BACKENDS_MAX FORWARD_CONNECTIONS_MAX PASS_WIRES_MAX""",
    "The lanes and the throttle stop one address long before it.": """
        EXTERNAL_WAITING_MAX IO_HTTP_WAITING_MAX LOGIN_BACKLOG_MAX
        THROTTLE_NOTES_MAX""",
    "Changes pile up only while an attendee's group is down.": """
        DUTY_USER_BYTES_MAX DUTY_USER_MAX""",
    "It bounds all users together; a quota stops one account before it.": """
        store.fill_limit store.map_size store.space_min""",
    "It refuses no request; search_documents.py has documents above it.": """
        DOCUMENTS_CPU_MS DOCUMENTS_MAX DOCUMENTS_TEXT_MAX DOCUMENT_BYTES_MAX""",
    "Only a bug reaches it; sandbox.py and fatal_entries.py plant some.": """
        CALENDAR_RESULT_MAX SANDBOX_CPU_MS SANDBOX_MEMORY_MAX SKIPS_MAX""",
    "It takes an outside account source, and bounds the questions to it.":
        "AUTHORS_ASKED_MAX",
    "It takes a client that wins a race each time, as in filtering.py.":
        "FILING_CREATES_MAX",
    "It takes a hold, as in legal_hold.py.":
        "LEGAL_HOLD_BYTES_MIN LEGAL_HOLD_MESSAGE_BYTES",
    "It takes an MTA, as in sending_limit.py.": "SENDING_LIMIT_DEFAULT",
    "It bounds the history on disk, and refuses no request.":
        "LOGBOOK_BYTES_MAX LOGBOOK_REPEATS_MAX",
    "It takes an authenticator app, as in two_factor.py.":
        "TWO_FACTOR_FREE_FAILURES",
    "It takes a bucket, as in object_reads.py.": """
        OBJECTS_LOST_MAX OBJECTS_READS_MAX OBJECT_MEMORY_MAX OBJECT_REQUEST_MAX
        OBJECT_WANTS_MAX OBJECT_WINDOW_MAX READ_BACK_BYTES_MAX objects.cache""",
    "It takes a bucket; test_object_cache.c reaches it.":
        "OBJECT_CACHE_OVERSIZED_MAX OBJECT_CACHE_UNCHECKED_MAX",
    "It takes a log that is not read; test_log_backlog.c reaches it.":
        "LOG_BACKLOG_MAX",
    "It refuses nothing; test_session_fetch.c goes beyond it.":
        "FETCH_SEEN_BYTES",
    "It takes a bucket, as in heads.py.":
        "OBJECT_HEAD_FRAME_MAX OBJECT_HEAD_HEADER_MAX",
    "It takes several accounts, as in sandbox.py.": "IO_POOL_ASIDE_MAX",
    "An account has only one of them at a time.": "FOLDER_MOVES_MAX",
    "Beyond it a query waits for the index, as in the driver many_emails.":
        "JMAP_NEWEST_MAX",
    "It bounds a whole domain, or its administrator.": """
        DOMAIN_EXCESS_QUOTAS DOMAIN_MEMBERS_PER_USER DOMAIN_NAMES_PER_USER
        DOMAIN_KEPT_QUOTAS DOMAIN_KEPT_QUOTAS_DELIVERY quota.domain_users""",
    "New parents inherit no ACL, so no client reaches it.":
        "COMMAND_WEIGHT_MAX",
    "It is the wait for another server.": """
        CONVERSATION_SILENCE_MS EXTERNAL_PAM_TIMEOUT_MS GATE_WAIT_MAX_MS
        FOLDER_MOVE_IDLE_MS NODE_MOVED_WAIT_MS PASS_SILENCE_MS RELAY_SILENCE_MS
        REQUEST_PATIENCE_MS SMTP_COMMAND_MS SMTP_DELIVERY_MS
        smtp.queue_lifetime""",
    "It is a client's silence, which causes no work but one close.": """
        HTTP_BODY_MS HTTP_HEAD_MS HTTP_IDLE_MS idle_timeout
        limits.upload_timeout login.timeout proxy.timeout""",
}
