/*
 * Bodies and results of commands of both machines: what a decoder takes, the
 * encoder makes again, octet by octet; so one command has one form.
 *
 * The first octet chooses the layout, the rest is the body.
 */
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "base/arena.h"
#include "base/panic.h"
#include "cluster/directory/annotation/annotation.h"
#include "cluster/directory/directory_command.h"
#include "cluster/mailgroup/emails/emails_command.h"
#include "cluster/mailgroup/mailgroup_command.h"
#include "cluster/mailgroup/mailgroup_replace.h"
#include "cluster/mailgroup/mailgroup_filter.h"
#include "cluster/mailgroup/mailgroup_stores.h"
#include "cluster/mailgroup/objects/objects_command.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void must_be_same(struct buf *again, struct slice body)
{
	MUST(slice_eq(buf_slice(again), body));
	buf_fini(again);
}

#define DIRECTORY(x)                                                        \
	static void fuzz_directory_##x(struct slice body)                   \
	{                                                                   \
		static struct directory_##x command;                        \
		struct buf again = { 0 };                                   \
                                                                            \
		if (directory_##x##_decode(body, &command) != ERR_NONE)     \
			return;                                             \
		MUST(directory_##x##_encode(&command, &again) == ERR_NONE); \
		must_be_same(&again, body);                                 \
	}

DIRECTORY(create)
DIRECTORY(delete)
DIRECTORY(undelete)
DIRECTORY(rename)
DIRECTORY(set_acl)
DIRECTORY(set_use)
DIRECTORY(subscribe)
DIRECTORY(user_add)
DIRECTORY(user_set)
DIRECTORY(user_remove)
DIRECTORY(user_forget)
DIRECTORY(member_add)
DIRECTORY(group_put)
DIRECTORY(setting_put)
DIRECTORY(intent_step)
DIRECTORY(member_set)
DIRECTORY(token_put)
DIRECTORY(token_drop)
DIRECTORY(join)
DIRECTORY(feature_raise)
DIRECTORY(foreign_put)
DIRECTORY(foreign_drop)
DIRECTORY(grant_put)
DIRECTORY(grant_drop)
DIRECTORY(foreign_load)
DIRECTORY(quarantine)
DIRECTORY(annotate)

#define MAILGROUP(x, end)                                                \
	static void fuzz_mailgroup_##x(struct slice body)                \
	{                                                                \
		struct mailgroup_##x command;                            \
		struct arena arena = { 0 };                              \
		struct buf again = { 0 };                                \
                                                                         \
		if (mailgroup_##x##_decode(body, &arena, &command) ==    \
		    ERR_NONE) {                                          \
			MUST(mailgroup_##x##_encode(&command, &again) == \
			     ERR_NONE);                                  \
			must_be_same(&again, body);                      \
		}                                                        \
		end;                                                     \
		arena_fini(&arena);                                      \
	}

MAILGROUP(append, (void)0)
MAILGROUP(deliver, (void)0)
MAILGROUP(deliver_window, (void)0)
MAILGROUP(filter, (void)0)
MAILGROUP(outbox, (void)0)
MAILGROUP(records, (void)0)
MAILGROUP(store, uidset_fini(&command.uids))
MAILGROUP(expunge, uidset_fini(&command.uids))
MAILGROUP(copy, uidset_fini(&command.uids))
MAILGROUP(copy_stage, uidset_fini(&command.uids))
MAILGROUP(copy_reveal, (void)0)
MAILGROUP(copy_drop, (void)0)
MAILGROUP(seal, (void)0)
MAILGROUP(purge, (void)0)
MAILGROUP(reroot, (void)0)
MAILGROUP(claim, uidset_fini(&command.uids))
MAILGROUP(claim_end, (void)0)
MAILGROUP(append_stage, (void)0)
MAILGROUP(replace, (void)0)
MAILGROUP(stores, (void)0)
MAILGROUP(index_emails, (void)0)
MAILGROUP(edit_emails, (void)0)
MAILGROUP(upload, (void)0)
MAILGROUP(submit, (void)0)
MAILGROUP(emails_step, (void)0)
MAILGROUP(object_prepare, (void)0)
MAILGROUP(object_reserve, (void)0)
MAILGROUP(object_place, (void)0)
MAILGROUP(object_forget, (void)0)
MAILGROUP(object_recall, (void)0)

static void fuzz_store_result(struct slice body)
{
	struct mailgroup_store_result result;

	if (mailgroup_store_result(body, &result) == ERR_NONE)
		MUST(uidset_size(&result.missing) <= MAILGROUP_ROWS_MAX);
	uidset_fini(&result.modified);
	uidset_fini(&result.missing);
}

static void fuzz_claim_result(struct slice body)
{
	struct mailgroup_claim_result result;

	if (mailgroup_claim_result(body, &result) == ERR_NONE)
		MUST(uidset_size(&result.uids) <= MAILGROUP_ROWS_MAX);
	uidset_fini(&result.uids);
}

static void fuzz_deliver_result(struct slice body)
{
	static struct mailgroup_deliver_result result;

	if (mailgroup_deliver_result(body, &result) == ERR_NONE)
		MUST(result.count <= MAILGROUP_TARGETS_MAX);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static void (*const layouts[])(struct slice body) = {
		fuzz_directory_create,
		fuzz_directory_delete,
		fuzz_directory_rename,
		fuzz_directory_set_acl,
		fuzz_directory_set_use,
		fuzz_directory_subscribe,
		fuzz_directory_user_add,
		fuzz_directory_user_set,
		fuzz_directory_user_remove,
		fuzz_directory_user_forget,
		fuzz_directory_member_add,
		fuzz_directory_group_put,
		fuzz_directory_setting_put,
		fuzz_directory_intent_step,
		fuzz_mailgroup_append,
		fuzz_mailgroup_deliver,
		fuzz_mailgroup_store,
		fuzz_mailgroup_expunge,
		fuzz_mailgroup_copy,
		fuzz_mailgroup_copy_stage,
		fuzz_mailgroup_copy_reveal,
		fuzz_mailgroup_copy_drop,
		fuzz_mailgroup_seal,
		fuzz_mailgroup_purge,
		fuzz_mailgroup_reroot,
		fuzz_store_result,
		fuzz_deliver_result,
		fuzz_directory_member_set,
		fuzz_directory_token_put,
		fuzz_directory_token_drop,
		fuzz_directory_join,
		fuzz_directory_feature_raise,
		fuzz_mailgroup_claim,
		fuzz_mailgroup_claim_end,
		fuzz_claim_result,
		fuzz_mailgroup_append_stage,
		fuzz_directory_foreign_put,
		fuzz_directory_foreign_drop,
		fuzz_directory_grant_put,
		fuzz_directory_grant_drop,
		fuzz_directory_foreign_load,
		fuzz_directory_quarantine,
		fuzz_mailgroup_deliver_window,
		fuzz_mailgroup_filter,
		fuzz_mailgroup_outbox,
		fuzz_mailgroup_records,
		fuzz_directory_annotate,
		fuzz_mailgroup_replace,
		fuzz_mailgroup_stores,
		fuzz_mailgroup_index_emails,
		fuzz_mailgroup_edit_emails,
		fuzz_mailgroup_upload,
		fuzz_mailgroup_submit,
		fuzz_mailgroup_emails_step,
		fuzz_directory_undelete,
		fuzz_mailgroup_object_prepare,
		fuzz_mailgroup_object_reserve,
		fuzz_mailgroup_object_place,
		fuzz_mailgroup_object_forget,
		fuzz_mailgroup_object_recall,
	};

	if (size > 0)
		layouts[data[0] % ARRAY_LEN(layouts)](
			slice_of(data + 1, size - 1));
	return 0;
}
