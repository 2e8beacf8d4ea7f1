/*
 * --full-name, --protocols and --reset-identity (admin_profile.h).
 */
#include "server/admin/accounts/admin_profile.h"

#include "base/text/printable.h"

static bool resets_identity(const struct admin_call *call)
{
	return slice_eq(admin_text_or_none(call, "reset_identity"),
			SLICE_LIT("yes"));
}

bool admin_profile_is_given(const struct admin_call *call)
{
	return admin_text_or_none(call, "full_name").data ||
	       admin_text_or_none(call, "protocols").data ||
	       resets_identity(call);
}

bool admin_protocols(struct admin_call *call, uint8_t known,
		     struct directory_profile_edit *edit)
{
	struct slice list = admin_text_or_none(call, "protocols");
	bool is_change = true;

	if (!list.data)
		return true;
	do {
		struct slice word = slice_trim(slice_cut(&list, ','));
		bool removes = slice_has_prefix(word, SLICE_LIT("-"));
		bool has_sign =
			removes || slice_has_prefix(word, SLICE_LIT("+"));
		struct slice name = slice_from(word, has_sign);
		uint8_t named = slice_eq(name, SLICE_LIT("all"))
					? known
					: protocol_named(name) & known;

		if (!named && !slice_eq(word, SLICE_LIT("none"))) {
			admin_fail(call, ERR_INVALID,
				   "protocols: \"%.*s\" is not one of imap, "
				   "pop3, smtp, sieve, dav%s or all",
				   SLICE_FMT(name),
				   known & PROTOCOL_ACCOUNT ? ", account, none"
							    : "");
			return false;
		}
		*(removes ? &edit->disable : &edit->enable) |= named;
		is_change &= has_sign;
	} while (list.len > 0);
	if (!is_change)
		edit->disable |= known & (uint8_t)~edit->enable;
	return true;
}

bool admin_printable(struct admin_call *call, const char *key, const char *what,
		     size_t max)
{
	struct slice text = admin_text_or_none(call, key);
	struct buf fault = { 0 };
	bool good = false;

	if (text.len > max)
		admin_fail(call, ERR_INVALID,
			   "%s is too long: %zu bytes; the limit is %zu", what,
			   text.len, max);
	else if (printable_add_fault(text, &fault))
		admin_fail(call, ERR_INVALID, "%s contains %s", what,
			   buf_cstr(&fault));
	else
		good = true;
	buf_fini(&fault);
	return good;
}

bool admin_profile_check(struct admin_call *call)
{
	struct directory_profile_edit edit = { .action = PROFILE_SET };

	return !admin_profile_is_given(call) ||
	       (admin_all_know(call, DIRECTORY_PROFILE_EDIT) &&
		admin_printable(call, "full_name", "the full name",
				PROFILE_FULL_NAME_MAX) &&
		admin_protocols(call, PROTOCOLS_ALL, &edit));
}

void admin_profile_set(struct admin_call *call, const char *what,
		       admin_step *next)
{
	struct directory_profile_edit edit = {
		.owner.name = admin_text_or_none(call, "name"),
		.action = PROFILE_SET,
		.full_name = admin_text_or_none(call, "full_name"),
		.sets_identity = resets_identity(call),
	};
	struct directory_user user;
	struct store_txn *txn;

	if (!admin_profile_is_given(call)) {
		next(call);
		return;
	}
	edit.sets_name = edit.full_name.data != NULL;
	if (!admin_protocols(call, PROTOCOLS_ALL, &edit) ||
	    !admin_read(call, 0, &txn))
		return;
	if (directory_user_find(txn, edit.owner.name, &user))
		edit.owner.id = user.id;
	if (admin_read_end(call, &txn))
		admin_propose(
			call, 0, DIRECTORY_PROFILE_EDIT,
			directory_profile_edit_encode(&edit, admin_body(call)),
			what, next);
}

json_t *admin_protocols_json(unsigned protocols)
{
	json_t *names = json_array();

	for (unsigned bit = 1; bit & PROTOCOLS_ALL; bit <<= 1)
		if (protocols & bit)
			json_array_append_new(names,
					      json_string(protocol_name(bit)));
	return names;
}

static uint64_t created_at(const json_t *list, size_t n)
{
	return (uint64_t)json_integer_value(
		json_object_get(json_array_get(list, n), "created"));
}

json_t *admin_app_passwords_json(struct store_txn *txn, uint64_t user_id)
{
	json_t *list = json_array();
	struct directory_walk walk;
	struct credential row;

	credential_walk(&walk, txn, user_id);
	while (credential_next(&walk, &row)) {
		size_t at = json_array_size(list);
		json_t *item;

		if (credential_is_session(&row))
			continue;
		item = json_pack(
			"{s:o, s:o, s:I, s:o}", "label", admin_string(row.name),
			"protocols", admin_protocols_json(row.protocols),
			"created", (json_int_t)row.created_s, "last_used",
			row.used_s ? json_integer((json_int_t)row.used_s)
				   : json_null());
		while (at > 0 && created_at(list, at - 1) > row.created_s)
			at--;
		json_array_insert_new(list, at, item);
	}
	directory_walk_end(&walk);
	return list;
}
