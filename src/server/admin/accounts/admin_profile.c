/*
 * --full-name, --protocols and --reset-identity (admin_profile.h).
 */
#include "server/admin/accounts/admin_profile.h"

#include "base/text/printable.h"

bool admin_profile_is_given(const struct admin_call *call)
{
	return admin_given(call, "full_name") ||
	       admin_given(call, "protocols") ||
	       admin_is(call, "reset_identity", "yes");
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

		if (!named && !slice_eq(word, SLICE_LIT("none")))
			return admin_fail(
				call, ERR_INVALID,
				"protocols: \"%.*s\" is not one of imap, "
				"pop3, smtp, sieve, dav%s or all",
				SLICE_FMT(name),
				known & PROTOCOL_ACCOUNT ? ", account, none"
							 : "");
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
	struct buf *fault = admin_buf(call);

	if (text.len > max)
		return admin_fail(call, ERR_INVALID,
				  "%s is too long: %zu bytes; the limit is %zu",
				  what, text.len, max);
	if (printable_add_fault(text, fault))
		return admin_fail(call, ERR_INVALID, "%s contains %s", what,
				  buf_cstr(fault));
	return true;
}

bool admin_profile_check(struct admin_call *call)
{
	struct directory_profile_edit edit = { .action = PROFILE_SET };

	return !admin_profile_is_given(call) ||
	       (admin_printable(call, "full_name", "the full name",
				PROFILE_FULL_NAME_MAX) &&
		admin_protocols(call, PROTOCOLS_ALL, &edit));
}

static void propose(struct admin_call *call)
{
	struct directory_profile_edit edit = {
		.owner.name = admin_name(call),
		.action = PROFILE_SET,
		.full_name = admin_text_or_none(call, "full_name"),
		.sets_name = admin_given(call, "full_name"),
		.sets_identity = admin_is(call, "reset_identity", "yes"),
	};
	struct directory_user user;

	if (directory_user_find(call->txn, edit.owner.name, &user))
		edit.owner.id = user.id;
	if (admin_protocols(call, PROTOCOLS_ALL, &edit))
		ADMIN_PROPOSE(call, PROFILE_EDIT, profile_edit, &edit,
			      call->what, call->work);
}

void admin_profile_set(struct admin_call *call, const char *what,
		       admin_step *next)
{
	call->what = what;
	call->work = next;
	if (admin_profile_is_given(call))
		admin_read(call, propose);
	else
		next(call);
}

json_t *admin_protocols_json(unsigned protocols)
{
	json_t *names = json_array();

	for (unsigned bit = 1; bit & PROTOCOLS_ALL; bit <<= 1)
		if (protocols & bit)
			field_append(names, protocol_name(bit));
	return names;
}

void admin_add_two_factor(json_t *object, struct store_txn *txn,
			  uint64_t user_id)
{
	struct two_factor factor;

	(void)two_factor_find(txn, user_id, &factor);
	field_set(object, "two_factor", json_boolean(factor.secret.len > 0));
	field_set(object, "recovery_codes", two_factor_recovery_count(&factor));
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
		item = FIELDS("label", row.name, "protocols",
			      admin_protocols_json(row.protocols), "created",
			      row.created_s, "last_used",
			      row.used_s ? json_integer((json_int_t)row.used_s)
					 : json_null());
		while (at > 0 && field_number(json_array_get(list, at - 1),
					      "created") > row.created_s)
			at--;
		json_array_insert_new(list, at, item);
	}
	directory_walk_end(&walk);
	return list;
}
