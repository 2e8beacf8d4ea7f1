# One program a target, each in a paragraph of its own, by folder:
#
#   fuzz_programs += test/fuzz/formats/fuzz_x
#   test_fuzz_formats_fuzz_x_SOURCES = test/fuzz/formats/fuzz_x.c
#   test_fuzz_formats_fuzz_x_LDADD = $(MAIL_STACK)
#   test_fuzz_formats_fuzz_x_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)
#
# test/fuzz/corpus/x/ holds the seeds.

# Without libFuzzer, FUZZ_LDFLAGS names this, and a target only replays files.
if !ENABLE_FUZZ
EXTRA_LIBRARIES += test/fuzz/libreplay.a
CLEANFILES += test/fuzz/libreplay.a
test_fuzz_libreplay_a_SOURCES = test/fuzz/replay.c
$(fuzz_programs): test/fuzz/libreplay.a
endif

# base

fuzz_programs += test/fuzz/formats/fuzz_json_split
test_fuzz_formats_fuzz_json_split_SOURCES = test/fuzz/formats/fuzz_json_split.c
test_fuzz_formats_fuzz_json_split_LDADD = $(BASE_STACK)
test_fuzz_formats_fuzz_json_split_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/formats/fuzz_ldap_filter
test_fuzz_formats_fuzz_ldap_filter_SOURCES = test/fuzz/formats/fuzz_ldap_filter.c
test_fuzz_formats_fuzz_ldap_filter_LDADD = $(BASE_STACK)
test_fuzz_formats_fuzz_ldap_filter_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/formats/fuzz_sql_query
test_fuzz_formats_fuzz_sql_query_SOURCES = test/fuzz/formats/fuzz_sql_query.c
test_fuzz_formats_fuzz_sql_query_LDADD = $(BASE_STACK)
test_fuzz_formats_fuzz_sql_query_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/formats/fuzz_account_record
test_fuzz_formats_fuzz_account_record_SOURCES = test/fuzz/formats/fuzz_account_record.c
test_fuzz_formats_fuzz_account_record_LDADD = $(SERVER_STACK)
test_fuzz_formats_fuzz_account_record_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/formats/fuzz_logbook
test_fuzz_formats_fuzz_logbook_SOURCES = test/fuzz/formats/fuzz_logbook.c
test_fuzz_formats_fuzz_logbook_LDADD = $(SERVER_STACK)
test_fuzz_formats_fuzz_logbook_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/cluster/fuzz_offsite_report
test_fuzz_cluster_fuzz_offsite_report_SOURCES = test/fuzz/cluster/fuzz_offsite_report.c
test_fuzz_cluster_fuzz_offsite_report_LDADD = $(SERVER_STACK)
test_fuzz_cluster_fuzz_offsite_report_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/cluster/fuzz_parcel
test_fuzz_cluster_fuzz_parcel_SOURCES = test/fuzz/cluster/fuzz_parcel.c
test_fuzz_cluster_fuzz_parcel_LDADD = $(SERVER_STACK)
test_fuzz_cluster_fuzz_parcel_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/formats/fuzz_calendar_result
test_fuzz_formats_fuzz_calendar_result_SOURCES = test/fuzz/formats/fuzz_calendar_result.c
test_fuzz_formats_fuzz_calendar_result_LDADD = $(SERVER_STACK)
test_fuzz_formats_fuzz_calendar_result_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/formats/fuzz_pem_bundle
test_fuzz_formats_fuzz_pem_bundle_SOURCES = test/fuzz/formats/fuzz_pem_bundle.c
test_fuzz_formats_fuzz_pem_bundle_LDADD = $(IO_STACK)
test_fuzz_formats_fuzz_pem_bundle_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/protocols/fuzz_acme
test_fuzz_protocols_fuzz_acme_SOURCES = test/fuzz/protocols/fuzz_acme.c
test_fuzz_protocols_fuzz_acme_LDADD = $(SERVER_STACK)
test_fuzz_protocols_fuzz_acme_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/formats/fuzz_base64
test_fuzz_formats_fuzz_base64_SOURCES = test/fuzz/formats/fuzz_base64.c
test_fuzz_formats_fuzz_base64_LDADD = $(BASE_STACK)
test_fuzz_formats_fuzz_base64_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/cluster/fuzz_uidset_parse
test_fuzz_cluster_fuzz_uidset_parse_SOURCES = test/fuzz/cluster/fuzz_uidset_parse.c
test_fuzz_cluster_fuzz_uidset_parse_LDADD = $(BASE_STACK)
test_fuzz_cluster_fuzz_uidset_parse_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/cluster/fuzz_uidset_unpack
test_fuzz_cluster_fuzz_uidset_unpack_SOURCES = test/fuzz/cluster/fuzz_uidset_unpack.c
test_fuzz_cluster_fuzz_uidset_unpack_LDADD = $(BASE_STACK)
test_fuzz_cluster_fuzz_uidset_unpack_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

# logins, the account page and the monitor

fuzz_node_rig = test/fuzz/node_rig.c test/fuzz/node_rig.h \
	test/unit/cluster/scratch.c test/unit/cluster/scratch.h

fuzz_programs += test/fuzz/protocols/fuzz_account_page
test_fuzz_protocols_fuzz_account_page_SOURCES = test/fuzz/protocols/fuzz_account_page.c \
	$(fuzz_node_rig)
test_fuzz_protocols_fuzz_account_page_LDADD = $(MURDER_LIBS)
test_fuzz_protocols_fuzz_account_page_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/protocols/fuzz_monitor_routes
test_fuzz_protocols_fuzz_monitor_routes_SOURCES = test/fuzz/protocols/fuzz_monitor_routes.c \
	$(fuzz_node_rig)
test_fuzz_protocols_fuzz_monitor_routes_LDADD = $(MURDER_LIBS)
test_fuzz_protocols_fuzz_monitor_routes_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/protocols/fuzz_source_reply
test_fuzz_protocols_fuzz_source_reply_SOURCES = test/fuzz/protocols/fuzz_source_reply.c
test_fuzz_protocols_fuzz_source_reply_LDADD = $(MURDER_LIBS)
test_fuzz_protocols_fuzz_source_reply_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS) \
	-Wl,--wrap=io_http_wait

fuzz_programs += test/fuzz/cluster/fuzz_throttle_notes
test_fuzz_cluster_fuzz_throttle_notes_SOURCES = test/fuzz/cluster/fuzz_throttle_notes.c
test_fuzz_cluster_fuzz_throttle_notes_LDADD = $(AUTH_STACK)
test_fuzz_cluster_fuzz_throttle_notes_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

# the REST API

fuzz_programs += test/fuzz/protocols/fuzz_api_request
test_fuzz_protocols_fuzz_api_request_SOURCES = test/fuzz/protocols/fuzz_api_request.c
test_fuzz_protocols_fuzz_api_request_LDADD = $(MURDER_LIBS)
test_fuzz_protocols_fuzz_api_request_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

# the setup of mail clients

fuzz_programs += test/fuzz/protocols/fuzz_autoconfig
test_fuzz_protocols_fuzz_autoconfig_SOURCES = test/fuzz/protocols/fuzz_autoconfig.c
test_fuzz_protocols_fuzz_autoconfig_LDADD = $(MURDER_LIBS)
test_fuzz_protocols_fuzz_autoconfig_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

# backups

fuzz_programs += test/fuzz/cluster/fuzz_backup
test_fuzz_cluster_fuzz_backup_SOURCES = test/fuzz/cluster/fuzz_backup.c
test_fuzz_cluster_fuzz_backup_LDADD = $(MURDER_LIBS)
test_fuzz_cluster_fuzz_backup_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

# calendar objects and cards

fuzz_programs += test/fuzz/formats/fuzz_itip
test_fuzz_formats_fuzz_itip_SOURCES = test/fuzz/formats/fuzz_itip.c
test_fuzz_formats_fuzz_itip_LDADD = $(VOBJECT_STACK)
test_fuzz_formats_fuzz_itip_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/formats/fuzz_vobject
test_fuzz_formats_fuzz_vobject_SOURCES = test/fuzz/formats/fuzz_vobject.c
test_fuzz_formats_fuzz_vobject_LDADD = $(VOBJECT_STACK)
test_fuzz_formats_fuzz_vobject_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/formats/fuzz_vobject_file
test_fuzz_formats_fuzz_vobject_file_SOURCES = test/fuzz/formats/fuzz_vobject_file.c
test_fuzz_formats_fuzz_vobject_file_LDADD = $(VOBJECT_STACK)
test_fuzz_formats_fuzz_vobject_file_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

# the configuration file

fuzz_programs += test/fuzz/formats/fuzz_config_report
test_fuzz_formats_fuzz_config_report_SOURCES = test/fuzz/formats/fuzz_config_report.c
test_fuzz_formats_fuzz_config_report_LDADD = $(SERVER_STACK)
test_fuzz_formats_fuzz_config_report_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/formats/fuzz_config_text
test_fuzz_formats_fuzz_config_text_SOURCES = test/fuzz/formats/fuzz_config_text.c
test_fuzz_formats_fuzz_config_text_LDADD = $(MURDER_LIBS)
test_fuzz_formats_fuzz_config_text_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/formats/fuzz_convert_config
test_fuzz_formats_fuzz_convert_config_SOURCES = test/fuzz/formats/fuzz_convert_config.c
test_fuzz_formats_fuzz_convert_config_LDADD = $(LIB_SETUP) $(BASE_STACK)
test_fuzz_formats_fuzz_convert_config_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

# the protocols of MTAs

fuzz_programs += test/fuzz/protocols/fuzz_dovecot_auth
test_fuzz_protocols_fuzz_dovecot_auth_SOURCES = test/fuzz/protocols/fuzz_dovecot_auth.c
test_fuzz_protocols_fuzz_dovecot_auth_LDADD = $(MTA_STACK)
test_fuzz_protocols_fuzz_dovecot_auth_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/protocols/fuzz_policy
test_fuzz_protocols_fuzz_policy_SOURCES = test/fuzz/protocols/fuzz_policy.c
test_fuzz_protocols_fuzz_policy_LDADD = $(MTA_STACK)
test_fuzz_protocols_fuzz_policy_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/protocols/fuzz_dns_judge
test_fuzz_protocols_fuzz_dns_judge_SOURCES = test/fuzz/protocols/fuzz_dns_judge.c
test_fuzz_protocols_fuzz_dns_judge_LDADD = $(SERVER_STACK)
test_fuzz_protocols_fuzz_dns_judge_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/protocols/fuzz_socketmap
test_fuzz_protocols_fuzz_socketmap_SOURCES = test/fuzz/protocols/fuzz_socketmap.c
test_fuzz_protocols_fuzz_socketmap_LDADD = $(MTA_STACK)
test_fuzz_protocols_fuzz_socketmap_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

# store and raft

fuzz_programs += test/fuzz/cluster/fuzz_checkpoint
test_fuzz_cluster_fuzz_checkpoint_SOURCES = test/fuzz/cluster/fuzz_checkpoint.c
test_fuzz_cluster_fuzz_checkpoint_LDADD = $(STORE_STACK)
test_fuzz_cluster_fuzz_checkpoint_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/cluster/fuzz_segment
test_fuzz_cluster_fuzz_segment_SOURCES = test/fuzz/cluster/fuzz_segment.c
test_fuzz_cluster_fuzz_segment_LDADD = $(LIB_SUPPORT) $(STORE_STACK)
test_fuzz_cluster_fuzz_segment_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/cluster/fuzz_object_record
test_fuzz_cluster_fuzz_object_record_SOURCES = test/fuzz/cluster/fuzz_object_record.c
test_fuzz_cluster_fuzz_object_record_LDADD = $(STORE_STACK)
test_fuzz_cluster_fuzz_object_record_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/cluster/fuzz_store_key
test_fuzz_cluster_fuzz_store_key_SOURCES = test/fuzz/cluster/fuzz_store_key.c
test_fuzz_cluster_fuzz_store_key_LDADD = $(STORE_STACK)
test_fuzz_cluster_fuzz_store_key_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/cluster/fuzz_entry
test_fuzz_cluster_fuzz_entry_SOURCES = test/fuzz/cluster/fuzz_entry.c
test_fuzz_cluster_fuzz_entry_LDADD = $(RAFT_STACK)
test_fuzz_cluster_fuzz_entry_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/cluster/fuzz_bring_up
test_fuzz_cluster_fuzz_bring_up_SOURCES = test/fuzz/cluster/fuzz_bring_up.c
test_fuzz_cluster_fuzz_bring_up_LDADD = $(RAFT_STACK)
test_fuzz_cluster_fuzz_bring_up_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/cluster/fuzz_group_frame
test_fuzz_cluster_fuzz_group_frame_SOURCES = test/fuzz/cluster/fuzz_group_frame.c
test_fuzz_cluster_fuzz_group_frame_LDADD = $(RAFT_STACK)
test_fuzz_cluster_fuzz_group_frame_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/formats/fuzz_message
test_fuzz_formats_fuzz_message_SOURCES = test/fuzz/formats/fuzz_message.c
test_fuzz_formats_fuzz_message_LDADD = $(RAFT_STACK)
test_fuzz_formats_fuzz_message_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/cluster/fuzz_wal_record
test_fuzz_cluster_fuzz_wal_record_SOURCES = test/fuzz/cluster/fuzz_wal_record.c
test_fuzz_cluster_fuzz_wal_record_LDADD = $(RAFT_STACK)
test_fuzz_cluster_fuzz_wal_record_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

# mail

fuzz_programs += test/fuzz/formats/fuzz_address
test_fuzz_formats_fuzz_address_SOURCES = test/fuzz/formats/fuzz_address.c
test_fuzz_formats_fuzz_address_LDADD = $(MAIL_STACK)
test_fuzz_formats_fuzz_address_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/formats/fuzz_date
test_fuzz_formats_fuzz_date_SOURCES = test/fuzz/formats/fuzz_date.c
test_fuzz_formats_fuzz_date_LDADD = $(MAIL_STACK)
test_fuzz_formats_fuzz_date_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/formats/fuzz_decode
test_fuzz_formats_fuzz_decode_SOURCES = test/fuzz/formats/fuzz_decode.c
test_fuzz_formats_fuzz_decode_LDADD = $(MAIL_STACK)
test_fuzz_formats_fuzz_decode_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/formats/fuzz_header_decode
test_fuzz_formats_fuzz_header_decode_SOURCES = test/fuzz/formats/fuzz_header_decode.c
test_fuzz_formats_fuzz_header_decode_LDADD = $(MAIL_STACK)
test_fuzz_formats_fuzz_header_decode_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/formats/fuzz_mime
test_fuzz_formats_fuzz_mime_SOURCES = test/fuzz/formats/fuzz_mime.c \
	test/unit/mail/show.c test/unit/mail/show.h
test_fuzz_formats_fuzz_mime_LDADD = $(MAIL_STACK)
test_fuzz_formats_fuzz_mime_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/formats/fuzz_structure_decode
test_fuzz_formats_fuzz_structure_decode_SOURCES = test/fuzz/formats/fuzz_structure_decode.c \
	test/unit/mail/show.c test/unit/mail/show.h
test_fuzz_formats_fuzz_structure_decode_LDADD = $(MAIL_STACK)
test_fuzz_formats_fuzz_structure_decode_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/formats/fuzz_text_search
test_fuzz_formats_fuzz_text_search_SOURCES = test/fuzz/formats/fuzz_text_search.c
test_fuzz_formats_fuzz_text_search_LDADD = $(MAIL_STACK)
test_fuzz_formats_fuzz_text_search_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

# JMAP

fuzz_programs += test/fuzz/protocols/fuzz_jmap_job
test_fuzz_protocols_fuzz_jmap_job_SOURCES = test/fuzz/protocols/fuzz_jmap_job.c \
	test/unit/jmap/fake_port.c test/unit/jmap/fake_port.h
test_fuzz_protocols_fuzz_jmap_job_LDADD = $(JMAP_STACK)
test_fuzz_protocols_fuzz_jmap_job_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/protocols/fuzz_jmap_parts
test_fuzz_protocols_fuzz_jmap_parts_SOURCES = test/fuzz/protocols/fuzz_jmap_parts.c
test_fuzz_protocols_fuzz_jmap_parts_LDADD = $(JMAP_STACK)
test_fuzz_protocols_fuzz_jmap_parts_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/formats/fuzz_reading_results
test_fuzz_formats_fuzz_reading_results_SOURCES = test/fuzz/formats/fuzz_reading_results.c
test_fuzz_formats_fuzz_reading_results_LDADD = $(JMAP_STACK)
test_fuzz_formats_fuzz_reading_results_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

# JMAP messages

fuzz_programs += test/fuzz/protocols/fuzz_jmap_draft
test_fuzz_protocols_fuzz_jmap_draft_SOURCES = test/fuzz/protocols/fuzz_jmap_draft.c \
	test/unit/jmap/message/convert.c test/unit/jmap/message/convert.h
test_fuzz_protocols_fuzz_jmap_draft_LDADD = $(JMAP_MESSAGE_STACK)
test_fuzz_protocols_fuzz_jmap_draft_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/protocols/fuzz_jmap_push_url
test_fuzz_protocols_fuzz_jmap_push_url_SOURCES = test/fuzz/protocols/fuzz_jmap_push_url.c
test_fuzz_protocols_fuzz_jmap_push_url_LDADD = $(JMAP_STACK)
test_fuzz_protocols_fuzz_jmap_push_url_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/protocols/fuzz_jmap_reading
test_fuzz_protocols_fuzz_jmap_reading_SOURCES = test/fuzz/protocols/fuzz_jmap_reading.c \
	test/unit/jmap/message/convert.c test/unit/jmap/message/convert.h
test_fuzz_protocols_fuzz_jmap_reading_LDADD = $(JMAP_MESSAGE_STACK)
test_fuzz_protocols_fuzz_jmap_reading_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

# auth

fuzz_programs += test/fuzz/formats/fuzz_password_hash
test_fuzz_formats_fuzz_password_hash_SOURCES = test/fuzz/formats/fuzz_password_hash.c
test_fuzz_formats_fuzz_password_hash_LDADD = $(AUTH_STACK)
test_fuzz_formats_fuzz_password_hash_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/protocols/fuzz_sasl
test_fuzz_protocols_fuzz_sasl_SOURCES = test/fuzz/protocols/fuzz_sasl.c
test_fuzz_protocols_fuzz_sasl_LDADD = $(LIB_SUPPORT) $(AUTH_STACK)
test_fuzz_protocols_fuzz_sasl_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

# imap, lmtp and mupdate

fuzz_programs += test/fuzz/protocols/fuzz_imap_trace
test_fuzz_protocols_fuzz_imap_trace_SOURCES = test/fuzz/protocols/fuzz_imap_trace.c
test_fuzz_protocols_fuzz_imap_trace_LDADD = $(IMAP_STACK)
test_fuzz_protocols_fuzz_imap_trace_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/protocols/fuzz_imap_parser
test_fuzz_protocols_fuzz_imap_parser_SOURCES = test/fuzz/protocols/fuzz_imap_parser.c \
	test/unit/imap/transcript.c test/unit/imap/transcript.h
test_fuzz_protocols_fuzz_imap_parser_LDADD = $(LIB_SUPPORT) $(IMAP_STACK)
test_fuzz_protocols_fuzz_imap_parser_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/protocols/fuzz_utf7
test_fuzz_protocols_fuzz_utf7_SOURCES = test/fuzz/protocols/fuzz_utf7.c
test_fuzz_protocols_fuzz_utf7_LDADD = $(IMAP_STACK)
test_fuzz_protocols_fuzz_utf7_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/protocols/fuzz_seqset
test_fuzz_protocols_fuzz_seqset_SOURCES = test/fuzz/protocols/fuzz_seqset.c
test_fuzz_protocols_fuzz_seqset_LDADD = $(IMAP_STACK)
test_fuzz_protocols_fuzz_seqset_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/formats/fuzz_office
test_fuzz_formats_fuzz_office_SOURCES = test/fuzz/formats/fuzz_office.c
test_fuzz_formats_fuzz_office_LDADD = $(MAIL_STACK)
test_fuzz_formats_fuzz_office_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/formats/fuzz_trigrams
test_fuzz_formats_fuzz_trigrams_SOURCES = test/fuzz/formats/fuzz_trigrams.c
test_fuzz_formats_fuzz_trigrams_LDADD = $(IMAP_STACK)
test_fuzz_formats_fuzz_trigrams_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/protocols/fuzz_search
test_fuzz_protocols_fuzz_search_SOURCES = test/fuzz/protocols/fuzz_search.c
test_fuzz_protocols_fuzz_search_LDADD = $(IMAP_STACK)
test_fuzz_protocols_fuzz_search_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/protocols/fuzz_sort
test_fuzz_protocols_fuzz_sort_SOURCES = test/fuzz/protocols/fuzz_sort.c
test_fuzz_protocols_fuzz_sort_LDADD = $(IMAP_STACK)
test_fuzz_protocols_fuzz_sort_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/protocols/fuzz_imap_caller
test_fuzz_protocols_fuzz_imap_caller_SOURCES = test/fuzz/protocols/fuzz_imap_caller.c
test_fuzz_protocols_fuzz_imap_caller_LDADD = $(LIB_SUPPORT) $(IMAP_STACK)
test_fuzz_protocols_fuzz_imap_caller_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/protocols/fuzz_imap_response
test_fuzz_protocols_fuzz_imap_response_SOURCES = test/fuzz/protocols/fuzz_imap_response.c
test_fuzz_protocols_fuzz_imap_response_LDADD = $(IMAP_STACK)
test_fuzz_protocols_fuzz_imap_response_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/protocols/fuzz_imap_session
test_fuzz_protocols_fuzz_imap_session_SOURCES = test/fuzz/protocols/fuzz_imap_session.c \
	test/unit/imap/fake_extensions.c test/unit/imap/fake_extensions.h \
	test/unit/imap/fake_mail.c \
	test/unit/imap/fake_names.c \
	test/unit/imap/fake_port.c test/unit/imap/fake_port.h \
	test/unit/imap/fake_store.c test/unit/imap/fake_store.h \
	test/unit/imap/fake_write.c \
	test/unit/imap/scene.h test/unit/imap/scene_given.c
test_fuzz_protocols_fuzz_imap_session_LDADD = $(LIB_SUPPORT) $(IMAP_STACK)
test_fuzz_protocols_fuzz_imap_session_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/protocols/fuzz_list_match
test_fuzz_protocols_fuzz_list_match_SOURCES = test/fuzz/protocols/fuzz_list_match.c
test_fuzz_protocols_fuzz_list_match_LDADD = $(IMAP_STACK)
test_fuzz_protocols_fuzz_list_match_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/formats/fuzz_idn
test_fuzz_formats_fuzz_idn_SOURCES = test/fuzz/formats/fuzz_idn.c
test_fuzz_formats_fuzz_idn_LDADD = $(BASE_STACK)
test_fuzz_formats_fuzz_idn_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/protocols/fuzz_lmtp
test_fuzz_protocols_fuzz_lmtp_SOURCES = test/fuzz/protocols/fuzz_lmtp.c
test_fuzz_protocols_fuzz_lmtp_LDADD = $(LIB_SUPPORT) $(LMTP_STACK)
test_fuzz_protocols_fuzz_lmtp_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/protocols/fuzz_lmtp_client
test_fuzz_protocols_fuzz_lmtp_client_SOURCES = test/fuzz/protocols/fuzz_lmtp_client.c
test_fuzz_protocols_fuzz_lmtp_client_LDADD = $(LMTP_STACK)
test_fuzz_protocols_fuzz_lmtp_client_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/protocols/fuzz_pop3
test_fuzz_protocols_fuzz_pop3_SOURCES = test/fuzz/protocols/fuzz_pop3.c \
	test/fuzz/conversation_rig.c test/fuzz/conversation_rig.h
test_fuzz_protocols_fuzz_pop3_LDADD = $(POP3_STACK)
test_fuzz_protocols_fuzz_pop3_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/protocols/fuzz_managesieve
test_fuzz_protocols_fuzz_managesieve_SOURCES = test/fuzz/protocols/fuzz_managesieve.c \
	test/fuzz/conversation_rig.c test/fuzz/conversation_rig.h
test_fuzz_protocols_fuzz_managesieve_LDADD = $(MANAGESIEVE_STACK)
test_fuzz_protocols_fuzz_managesieve_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/protocols/fuzz_mupdate_caller
test_fuzz_protocols_fuzz_mupdate_caller_SOURCES = test/fuzz/protocols/fuzz_mupdate_caller.c
test_fuzz_protocols_fuzz_mupdate_caller_LDADD = $(LIB_SUPPORT) $(MUPDATE_STACK)
test_fuzz_protocols_fuzz_mupdate_caller_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/protocols/fuzz_mupdate_command
test_fuzz_protocols_fuzz_mupdate_command_SOURCES = test/fuzz/protocols/fuzz_mupdate_command.c
test_fuzz_protocols_fuzz_mupdate_command_LDADD = $(LIB_SUPPORT) $(MUPDATE_STACK)
test_fuzz_protocols_fuzz_mupdate_command_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/protocols/fuzz_mupdate_dump
test_fuzz_protocols_fuzz_mupdate_dump_SOURCES = test/fuzz/protocols/fuzz_mupdate_dump.c
test_fuzz_protocols_fuzz_mupdate_dump_LDADD = $(MUPDATE_STACK)
test_fuzz_protocols_fuzz_mupdate_dump_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/protocols/fuzz_mupdate_session
test_fuzz_protocols_fuzz_mupdate_session_SOURCES = test/fuzz/protocols/fuzz_mupdate_session.c \
	test/unit/mupdate/fake_master.c test/unit/mupdate/fake_master.h
test_fuzz_protocols_fuzz_mupdate_session_LDADD = $(LIB_SUPPORT) $(MUPDATE_STACK)
test_fuzz_protocols_fuzz_mupdate_session_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/protocols/fuzz_mupdate_url
test_fuzz_protocols_fuzz_mupdate_url_SOURCES = test/fuzz/protocols/fuzz_mupdate_url.c
test_fuzz_protocols_fuzz_mupdate_url_LDADD = $(MUPDATE_STACK)
test_fuzz_protocols_fuzz_mupdate_url_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

# peer

fuzz_programs += test/fuzz/cluster/fuzz_peer_frame
test_fuzz_cluster_fuzz_peer_frame_SOURCES = test/fuzz/cluster/fuzz_peer_frame.c
test_fuzz_cluster_fuzz_peer_frame_LDADD = $(LIB_SUPPORT) $(PEER_STACK)
test_fuzz_cluster_fuzz_peer_frame_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

# cluster

fuzz_programs += test/fuzz/cluster/fuzz_cluster_talk
test_fuzz_cluster_fuzz_cluster_talk_SOURCES = test/fuzz/cluster/fuzz_cluster_talk.c
test_fuzz_cluster_fuzz_cluster_talk_LDADD = $(LIB_NODE) $(CLUSTER_STACK)
test_fuzz_cluster_fuzz_cluster_talk_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/formats/fuzz_names
test_fuzz_formats_fuzz_names_SOURCES = test/fuzz/formats/fuzz_names.c
test_fuzz_formats_fuzz_names_LDADD = $(CLUSTER_STACK)
test_fuzz_formats_fuzz_names_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/cluster/fuzz_quota
test_fuzz_cluster_fuzz_quota_SOURCES = test/fuzz/cluster/fuzz_quota.c
test_fuzz_cluster_fuzz_quota_LDADD = $(CLUSTER_STACK)
test_fuzz_cluster_fuzz_quota_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/cluster/fuzz_cluster_command
test_fuzz_cluster_fuzz_cluster_command_SOURCES = test/fuzz/cluster/fuzz_cluster_command.c
test_fuzz_cluster_fuzz_cluster_command_LDADD = $(CLUSTER_STACK)
test_fuzz_cluster_fuzz_cluster_command_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/cluster/fuzz_bootstrap
test_fuzz_cluster_fuzz_bootstrap_SOURCES = test/fuzz/cluster/fuzz_bootstrap.c
test_fuzz_cluster_fuzz_bootstrap_LDADD = $(CLUSTER_STACK)
test_fuzz_cluster_fuzz_bootstrap_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/cluster/fuzz_cluster_apply
test_fuzz_cluster_fuzz_cluster_apply_SOURCES = test/fuzz/cluster/fuzz_cluster_apply.c \
	test/unit/store/host_disk.c test/unit/store/host_disk.h
test_fuzz_cluster_fuzz_cluster_apply_LDADD = $(CLUSTER_STACK)
test_fuzz_cluster_fuzz_cluster_apply_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

# formats

fuzz_programs += test/fuzz/formats/fuzz_user_file
test_fuzz_formats_fuzz_user_file_SOURCES = test/fuzz/formats/fuzz_user_file.c
test_fuzz_formats_fuzz_user_file_LDADD = $(FORMATS_STACK)
test_fuzz_formats_fuzz_user_file_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/formats/fuzz_mbox
test_fuzz_formats_fuzz_mbox_SOURCES = test/fuzz/formats/fuzz_mbox.c
test_fuzz_formats_fuzz_mbox_LDADD = $(FORMATS_STACK)
test_fuzz_formats_fuzz_mbox_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/formats/fuzz_mail_files
test_fuzz_formats_fuzz_mail_files_SOURCES = test/fuzz/formats/fuzz_mail_files.c
test_fuzz_formats_fuzz_mail_files_LDADD = $(FORMATS_STACK)
test_fuzz_formats_fuzz_mail_files_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

# proxy

fuzz_programs += test/fuzz/protocols/fuzz_backend_login
test_fuzz_protocols_fuzz_backend_login_SOURCES = test/fuzz/protocols/fuzz_backend_login.c
test_fuzz_protocols_fuzz_backend_login_LDADD = $(PROXY_STACK)
test_fuzz_protocols_fuzz_backend_login_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/protocols/fuzz_channel
test_fuzz_protocols_fuzz_channel_SOURCES = test/fuzz/protocols/fuzz_channel.c
test_fuzz_protocols_fuzz_channel_LDADD = $(PROXY_STACK)
test_fuzz_protocols_fuzz_channel_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/cluster/fuzz_pass
test_fuzz_cluster_fuzz_pass_SOURCES = test/fuzz/cluster/fuzz_pass.c \
	test/unit/imap/fake_extensions.c test/unit/imap/fake_extensions.h \
	test/unit/imap/fake_mail.c \
	test/unit/imap/fake_names.c \
	test/unit/imap/fake_port.c test/unit/imap/fake_port.h \
	test/unit/imap/fake_store.c test/unit/imap/fake_store.h \
	test/unit/imap/fake_write.c
test_fuzz_cluster_fuzz_pass_LDADD = $(LIB_SUPPORT) $(PROXY_STACK)
test_fuzz_cluster_fuzz_pass_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/protocols/fuzz_relay
test_fuzz_protocols_fuzz_relay_SOURCES = test/fuzz/protocols/fuzz_relay.c
test_fuzz_protocols_fuzz_relay_LDADD = $(PROXY_STACK)
test_fuzz_protocols_fuzz_relay_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

# server

fuzz_programs += test/fuzz/cluster/fuzz_courier_wire
test_fuzz_cluster_fuzz_courier_wire_SOURCES = test/fuzz/cluster/fuzz_courier_wire.c
test_fuzz_cluster_fuzz_courier_wire_LDADD = $(NODE_STACK)
test_fuzz_cluster_fuzz_courier_wire_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/protocols/fuzz_token
test_fuzz_protocols_fuzz_token_SOURCES = test/fuzz/protocols/fuzz_token.c
test_fuzz_protocols_fuzz_token_LDADD = $(SERVER_STACK)
test_fuzz_protocols_fuzz_token_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/protocols/fuzz_old_view
test_fuzz_protocols_fuzz_old_view_SOURCES = test/fuzz/protocols/fuzz_old_view.c
test_fuzz_protocols_fuzz_old_view_LDADD = $(SERVER_STACK)
test_fuzz_protocols_fuzz_old_view_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/protocols/fuzz_pull
test_fuzz_protocols_fuzz_pull_SOURCES = test/fuzz/protocols/fuzz_pull.c
test_fuzz_protocols_fuzz_pull_LDADD = $(SERVER_STACK)
test_fuzz_protocols_fuzz_pull_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

# io

fuzz_programs += test/fuzz/cluster/fuzz_crash_record
test_fuzz_cluster_fuzz_crash_record_SOURCES = test/fuzz/cluster/fuzz_crash_record.c
test_fuzz_cluster_fuzz_crash_record_LDADD = $(IO_STACK)
test_fuzz_cluster_fuzz_crash_record_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/protocols/fuzz_proxy_header
test_fuzz_protocols_fuzz_proxy_header_SOURCES = test/fuzz/protocols/fuzz_proxy_header.c
test_fuzz_protocols_fuzz_proxy_header_LDADD = $(IO_STACK)
test_fuzz_protocols_fuzz_proxy_header_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/protocols/fuzz_s3_reply
test_fuzz_protocols_fuzz_s3_reply_SOURCES = test/fuzz/protocols/fuzz_s3_reply.c
test_fuzz_protocols_fuzz_s3_reply_LDADD = $(IO_STACK)
test_fuzz_protocols_fuzz_s3_reply_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/formats/fuzz_bucket_settings
test_fuzz_formats_fuzz_bucket_settings_SOURCES = test/fuzz/formats/fuzz_bucket_settings.c
test_fuzz_formats_fuzz_bucket_settings_LDADD = $(IO_STACK)
test_fuzz_formats_fuzz_bucket_settings_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

# http

fuzz_programs += test/fuzz/protocols/fuzz_http_session
test_fuzz_protocols_fuzz_http_session_SOURCES = test/fuzz/protocols/fuzz_http_session.c
test_fuzz_protocols_fuzz_http_session_LDADD = $(LIB_SUPPORT) $(HTTP_STACK)
test_fuzz_protocols_fuzz_http_session_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/protocols/fuzz_dav_multistatus
test_fuzz_protocols_fuzz_dav_multistatus_SOURCES = test/fuzz/protocols/fuzz_dav_multistatus.c
test_fuzz_protocols_fuzz_dav_multistatus_LDADD = $(DAV_STACK)
test_fuzz_protocols_fuzz_dav_multistatus_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/protocols/fuzz_dav_session
test_fuzz_protocols_fuzz_dav_session_SOURCES = test/fuzz/protocols/fuzz_dav_session.c \
	test/unit/dav/fake_port.c test/unit/dav/fake_port.h
test_fuzz_protocols_fuzz_dav_session_LDADD = $(LIB_SUPPORT) $(DAV_STACK)
test_fuzz_protocols_fuzz_dav_session_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

# Sieve

fuzz_programs += test/fuzz/formats/fuzz_sieve_compile
test_fuzz_formats_fuzz_sieve_compile_SOURCES = test/fuzz/formats/fuzz_sieve_compile.c
test_fuzz_formats_fuzz_sieve_compile_LDADD = $(SIEVE_STACK)
test_fuzz_formats_fuzz_sieve_compile_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/formats/fuzz_worker_results
test_fuzz_formats_fuzz_worker_results_SOURCES = test/fuzz/formats/fuzz_worker_results.c
test_fuzz_formats_fuzz_worker_results_LDADD = $(SERVER_STACK)
test_fuzz_formats_fuzz_worker_results_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)

fuzz_programs += test/fuzz/formats/fuzz_sieve_run
test_fuzz_formats_fuzz_sieve_run_SOURCES = test/fuzz/formats/fuzz_sieve_run.c
test_fuzz_formats_fuzz_sieve_run_LDADD = $(SERVER_STACK)
test_fuzz_formats_fuzz_sieve_run_LDFLAGS = $(AM_LDFLAGS) $(FUZZ_LDFLAGS)
