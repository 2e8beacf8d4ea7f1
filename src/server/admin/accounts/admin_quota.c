/*
 * quota list, quota default, and the quota options of `user add` and `user
 * set`. These work on any node, with or without mail (usage_read.h).
 */
#include "server/admin/accounts/admin_quota.h"

#include "base/text/units.h"
#include "cluster/directory/directory_command.h"
#include "cluster/directory/accounts/quota.h"
#include "node/core/account_bounds.h"
#include "node/core/usage_read.h"
#include "server/admin/accounts/admin_user_name.h"
#include "server/admin/accounts/user_rows.h"

#define OVER_PERCENT_MAX 1000

/* ---- options ---- */

bool admin_quota_is_given(const struct admin_call *call)
{
	return admin_given(call, "quota") ||
	       admin_given(call, "quota-messages");
}

static bool bad_limit(struct admin_call *call, const char *key, enum err err,
		      const char *wanted)
{
	return admin_fail(
		call, ERR_INVALID,
		"the quota \"%.*s\" is %s; give %s, \"none\" or \"default\"",
		SLICE_FMT(admin_text_or_none(call, key)),
		err == ERR_LIMIT ? "too large" : "not valid", wanted);
}

bool admin_quota_options(struct admin_call *call, uint64_t *bytes,
			 uint64_t *messages)
{
	struct slice size = admin_text_or_none(call, "quota");
	struct slice count = admin_text_or_none(call, "quota-messages");
	uint64_t number;
	enum err err;

	if (!admin_quota_is_given(call))
		return true;
	/* Cyrus counts in KiB, so a bare number would be a thousand times off.
	 */
	if (slice_to_u64(size, UINT64_MAX, &number) && number > 0)
		return bad_limit(call, "quota", ERR_SYNTAX,
				 "a size with a unit, such as 500M or 5G");
	err = size.data ? quota_parse_bytes(size, bytes) : ERR_NONE;
	if (err)
		return bad_limit(call, "quota", err,
				 "a size such as 500M or 1.5G");
	err = count.data ? quota_parse_messages(count, messages) : ERR_NONE;
	if (err)
		return bad_limit(call, "quota-messages", err,
				 "a number of messages");
	return true;
}

/* ---- one user's share of the limits ---- */

static uint64_t percent_of(uint64_t used, uint64_t limit)
{
	if (limit == QUOTA_UNLIMITED)
		return 0;
	if (limit == 0)
		return 100;
	return used > UINT64_MAX / 100 ? used / limit * 100
				       : used * 100 / limit;
}

/* Of the limit that is nearer; rounded down. */
static uint64_t percent_used(struct mailgroup_usage usage,
			     struct quota_limits limits)
{
	uint64_t bytes = percent_of(usage.octets, limits.bytes);
	uint64_t messages = percent_of(usage.messages, limits.messages);

	return bytes > messages ? bytes : messages;
}

static json_t *limit_json(uint64_t limit)
{
	return limit == QUOTA_UNLIMITED ? json_null()
					: json_integer((json_int_t)limit);
}

/* ---- user set: FIND -> USER_SET -> the usage, for a warning ---- */

struct setting {
	admin_step *next;
	struct quota_limits limits;
	struct mailgroup_usage usage;
	struct usage_read read;
};

static void set_usage_known(struct usage_read *read)
{
	struct admin_call *call = read->owner;
	const struct setting *setting = call->state;
	uint64_t messages = setting->usage.messages;
	struct buf *size = admin_buf(call);

	units_format_size(setting->usage.octets, size);
	if (!read->err && percent_used(setting->usage, setting->limits) >= 100)
		admin_warn(call,
			   "the user already has %s in %llu message%s, so new "
			   "mail is refused from now on; nothing is deleted",
			   buf_cstr(size), (unsigned long long)messages,
			   messages == 1 ? "" : "s");
	setting->next(call);
}

void admin_read_usage(struct admin_call *call, struct usage_read *read,
		      struct mailgroup_usage *usage_r,
		      void (*done)(struct usage_read *read))
{
	*read = (struct usage_read){
		.node = call->node,
		.home = io_loop_executor(call->node->main),
		.owner = call,
		.group = call->user.group,
		.roots = &call->user.id,
		.usages = usage_r,
		.count = 1,
	};
	if (admin_read_end(call))
		usage_read_start(read, done);
}

static void set_applied(struct admin_call *call)
{
	struct setting *setting = call->state;

	admin_read_usage(call, &setting->read, &setting->usage,
			 set_usage_known);
}

static void set_found(struct admin_call *call)
{
	struct setting *setting = call->state;
	struct directory_user *user = &call->user;
	struct directory_user_set command = {
		.name = user->name,
		.fields = DIRECTORY_USER_QUOTA,
	};

	if (!admin_quota_options(call, &user->quota_octets,
				 &user->quota_messages))
		return;
	setting->limits = quota_of_user(call->txn, user);
	command.quota_octets = user->quota_octets;
	command.quota_messages = user->quota_messages;
	ADMIN_PROPOSE(call, USER_SET, user_set, &command, "user set",
		      set_applied);
}

void admin_quota_set(struct admin_call *call, admin_step *next)
{
	struct setting *setting = admin_new_state(call, sizeof(*setting), NULL);

	setting->next = next;
	admin_user_name_find(call, set_found);
}

/* ---- quota default: a SETTING_PUT for each limit given -> the answer ---- */

static void default_reply(struct admin_call *call)
{
	struct quota_limits limits = quota_defaults(call->txn);

	admin_ok(call, FIELDS("limit_bytes", limit_json(limits.bytes),
			      "limit_messages", limit_json(limits.messages)));
}

static void default_show(struct admin_call *call)
{
	admin_read(call, default_reply);
}

static void default_put(struct admin_call *call, const char *name,
			uint64_t stored, admin_step *next)
{
	struct buf *value = admin_buf(call);

	if (stored != QUOTA_DEFAULT && stored != QUOTA_UNLIMITED)
		buf_add_u64(value, stored);
	admin_put_setting(call, name, buf_slice(value), "quota default", next);
}

static void default_put_messages(struct admin_call *call)
{
	uint64_t bytes = QUOTA_DEFAULT;
	uint64_t messages = QUOTA_DEFAULT;

	if (!admin_given(call, "quota-messages"))
		admin_read_index(call, default_show);
	else if (admin_quota_options(call, &bytes, &messages))
		default_put(call, QUOTA_SETTING_MESSAGES, messages,
			    default_show);
}

void admin_quota_default(struct admin_call *call)
{
	uint64_t bytes = QUOTA_DEFAULT;
	uint64_t messages = QUOTA_DEFAULT;

	if (!admin_given(call, "quota"))
		default_put_messages(call);
	else if (admin_quota_options(call, &bytes, &messages))
		default_put(call, QUOTA_SETTING_BYTES, bytes,
			    default_put_messages);
}

/* ---- quota list ---- */

/* A message that does not fit is refused before the quota is used up. */
#define QUOTA_FULL_PERCENT 99

static json_t *usage_json(const struct mailgroup_usage *usage, uint64_t value)
{
	return usage ? json_integer((json_int_t)value) : json_null();
}

json_t *admin_quota_row(struct slice name, struct quota_limits limits,
			const struct mailgroup_usage *usage)
{
	struct mailgroup_usage used =
		usage ? *usage : (struct mailgroup_usage){ 0 };
	bool limited = limits.bytes != QUOTA_UNLIMITED ||
		       limits.messages != QUOTA_UNLIMITED;

	return FIELDS(
		"name", name, "bytes", usage_json(usage, used.octets),
		"messages", usage_json(usage, used.messages), "limit_bytes",
		limit_json(limits.bytes), "limit_messages",
		limit_json(limits.messages), "default", json_false(), "percent",
		usage_json(limited ? usage : NULL, percent_used(used, limits)));
}

/* Users without mailboxes here have no quota to show. */
static bool has_mailboxes(const struct admin_call *call unused_arg,
			  struct store_txn *txn unused_arg,
			  const struct directory_user *user)
{
	return user->mailboxes > 0;
}

/* The filters keep users whose usage is unknown. */
static json_t *quota_item(const struct admin_call *call, struct store_txn *txn,
			  const struct user_row *row)
{
	struct quota_limits limits = quota_of_user(txn, &row->user);
	uint64_t percent = row->usage ? percent_used(*row->usage, limits) : 0;
	const char *full = percent >= QUOTA_FULL_PERCENT ? "user" : NULL;
	struct slice local, domain;
	json_t *item;

	names_split_user(row->user.name, &local, &domain);
	if (domain_refuses_mail(call->node->settings, txn, domain,
				DOMAIN_EXCESS_KEPT_DELIVERY))
		full = "domain";
	if (row->usage &&
	    (percent < row->least || (!full && admin_is(call, "full", "yes"))))
		return NULL;
	item = admin_quota_row(row->user.name, limits, row->usage);
	field_set(item, "default",
		  json_boolean(row->user.quota_octets == QUOTA_DEFAULT));
	field_set(item, "full", full ? json_string(full) : json_null());
	return item;
}

void admin_quota_list(struct admin_call *call)
{
	struct slice over = admin_text_or_none(call, "over");
	struct user_rows rows = {
		.selects = has_mailboxes,
		.item = quota_item,
		.has_usage = true,
	};

	if (slice_has_suffix(over, SLICE_LIT("%")))
		over = slice_first(over, over.len - 1);
	if (admin_given(call, "over") &&
	    !slice_to_u64(over, OVER_PERCENT_MAX, &rows.least)) {
		admin_fail(call, ERR_INVALID,
			   "--over takes a percentage from 0 to %d, such as 90",
			   OVER_PERCENT_MAX);
		return;
	}
	rows.drops_items = rows.least > 0 || admin_given(call, "full");
	user_rows_list(call, &rows);
}
