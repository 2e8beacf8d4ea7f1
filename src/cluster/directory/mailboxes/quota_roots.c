/*
 * How the quotas of quota_roots.h are stored. Each value is the text
 * "BYTES MESSAGES DOMAIN". A domain has two settings, named by its hash: its
 * limits, and those limits again while it is full. The mark therefore ends with
 * a change of the limits, and a late count cannot undo that change.
 */
#include "cluster/directory/mailboxes/quota_roots.h"

#include <inttypes.h>

#include "base/text/base64.h"
#include "base/text/letter_case.h"
#include "base/panic.h"
#include "cluster/directory/annotation/annotation.h"
#include "cluster/directory/directory_apply.h"

#define SHARED_ENTRY "quota"
#define LIMITS_PREFIX "quota.domain."
#define FULL_PREFIX "quota.full."
#define HASH_BYTES 16

static const struct quota_limits unlimited = { QUOTA_UNLIMITED,
					       QUOTA_UNLIMITED };

static void format_limits(struct quota_limits limits, struct buf *out)
{
	buf_printf(out, "%" PRIu64 " %" PRIu64 " ", limits.bytes,
		   limits.messages);
}

static struct quota_limits take_limits(struct slice *text)
{
	struct quota_limits limits;

	if (slice_to_u64(slice_cut(text, ' '), UINT64_MAX, &limits.bytes) &&
	    slice_to_u64(slice_cut(text, ' '), UINT64_MAX, &limits.messages))
		return limits;
	return unlimited;
}

/* ---- shared folders ---- */

struct quota_limits quota_of_shared(struct store_txn *txn, uint64_t top)
{
	struct slice value;

	if (!annotation_find(txn, top, ANNOTATION_SHARED,
			     SLICE_LIT(SHARED_ENTRY), &value))
		return unlimited;
	return take_limits(&value);
}

void quota_shared_add_change(struct quota_limits limits, struct buf *changes)
{
	struct annotation_change change = { .removes =
						    !quota_is_limited(limits),
					    .name = SLICE_LIT(SHARED_ENTRY) };
	struct buf value = { 0 };

	format_limits(limits, &value);
	change.value = buf_slice(&value);
	MUST(annotation_change_add(&change, changes) == ERR_NONE);
	buf_fini(&value);
}

enum err quota_shared_encode(uint64_t top, struct quota_limits limits,
			     struct buf *out)
{
	struct directory_annotate command = { .mailbox = top };
	struct buf changes = { 0 };
	enum err err;

	quota_shared_add_change(limits, &changes);
	command.changes = buf_slice(&changes);
	err = directory_annotate_encode(&command, out);
	buf_fini(&changes);
	return err;
}

/* ---- domains ---- */

static void add_setting_name(const char *prefix, struct slice domain,
			     struct buf *out)
{
	struct sha256 hash;

	sha256(domain, &hash);
	buf_add_str(out, prefix);
	hex_encode(slice_first(sha256_slice(&hash), HASH_BYTES), out);
}

static struct slice get_setting(struct store_txn *txn, const char *prefix,
				struct slice domain)
{
	struct buf name = { 0 };
	struct slice value;

	add_setting_name(prefix, domain, &name);
	if (!directory_setting_find(txn, buf_slice(&name), &value))
		value = SLICE_NONE;
	buf_fini(&name);
	return value;
}

static bool first_setting(struct store_txn *txn, struct slice prefix,
			  struct slice from, struct slice *name_r,
			  struct slice *value_r)
{
	struct directory_walk walk;
	bool found;

	directory_walk_begin(&walk, txn, DIRECTORY_TABLE_SETTING, prefix,
			     from.len > 0 ? from : prefix);
	found = directory_setting_next(&walk, name_r, value_r);
	directory_walk_end(&walk);
	return found;
}

struct domain_quota domain_quota_get(struct store_txn *txn, struct slice name)
{
	struct slice value = get_setting(txn, LIMITS_PREFIX, name);
	struct domain_quota quota = { .name = name };

	quota.is_full = value.len > 0 &&
			slice_eq(value, get_setting(txn, FULL_PREFIX, name));
	quota.limits = take_limits(&value);
	return quota;
}

/* For each new message: one seek, unless some domain is full. */
bool domain_quota_refuses(struct store_txn *txn, struct slice spelling)
{
	struct buf domain = { 0 };
	struct slice value;
	struct slice name;
	bool is_full;

	if (!first_setting(txn, SLICE_LIT(FULL_PREFIX), SLICE_NONE, &name,
			   &value))
		return false;
	letter_case_fold(spelling, &domain);
	is_full = domain_quota_get(txn, buf_slice(&domain)).is_full;
	buf_fini(&domain);
	return is_full;
}

bool domain_quota_next(struct store_txn *txn, struct buf *place,
		       struct arena *arena, struct domain_quota *quota_r)
{
	struct slice value;
	struct slice name;

	if (!first_setting(txn, SLICE_LIT(LIMITS_PREFIX), buf_slice(place),
			   &name, &value))
		return false;
	buf_set(place, name);
	buf_add_octet(place, 1); /* after the 0 that ends the key */
	(void)take_limits(&value);
	*quota_r = domain_quota_get(txn, arena_slice(arena, value));
	return true;
}

struct slice domain_quota_of_setting(struct slice name, struct slice value)
{
	(void)take_limits(&value);
	return slice_has_prefix(name, SLICE_LIT("quota.")) ? value : SLICE_NONE;
}

static enum err encode_setting(const char *prefix,
			       const struct domain_quota *quota, bool exists,
			       struct buf *out)
{
	struct buf value = { 0 };
	struct buf name = { 0 };
	enum err err;

	add_setting_name(prefix, quota->name, &name);
	if (exists) {
		format_limits(quota->limits, &value);
		buf_add_slice(&value, quota->name);
	}
	err = directory_setting_put_encode(
		&(struct directory_setting_put){ buf_slice(&name),
						 buf_slice(&value) },
		out);
	buf_fini(&value);
	buf_fini(&name);
	return err;
}

enum err domain_quota_encode(const struct domain_quota *quota, struct buf *out)
{
	return encode_setting(LIMITS_PREFIX, quota,
			      quota_is_limited(quota->limits), out);
}

enum err domain_quota_encode_full(const struct domain_quota *quota,
				  struct buf *out)
{
	return encode_setting(FULL_PREFIX, quota, quota->is_full, out);
}

static const char *const excess_prefixes[DOMAIN_EXCESSES] = {
	[DOMAIN_EXCESS_DELETED] = "quota.deleted.",
	[DOMAIN_EXCESS_UPLOADS] = "quota.uploads.",
	[DOMAIN_EXCESS_KEPT] = "quota.kept.",
	[DOMAIN_EXCESS_KEPT_DELIVERY] = "quota.keptall.",
};

bool domain_excess_get(struct store_txn *txn, struct slice name,
		       enum domain_excess excess)
{
	struct slice mark = get_setting(txn, excess_prefixes[excess], name);

	return mark.len > 0 &&
	       slice_eq(mark, get_setting(txn, LIMITS_PREFIX, name));
}

enum err domain_excess_encode(const struct domain_quota *quota,
			      enum domain_excess excess, bool on,
			      struct buf *out)
{
	return encode_setting(excess_prefixes[excess], quota, on, out);
}

/* ---- for apply ---- */

static void copy_setting(struct directory_apply *a, const char *prefix,
			 struct slice from, struct slice to)
{
	struct slice old =
		from.len > 0 ? get_setting(a->txn, prefix, from) : SLICE_NONE;
	struct buf value = { 0 };
	struct buf name = { 0 };

	if (old.len > 0) {
		format_limits(take_limits(&old), &value);
		buf_add_slice(&value, to);
	}
	add_setting_name(prefix, to, &name);
	directory_setting_write(a, arena_take(a->arena, &name),
				buf_slice(&value));
	buf_fini(&value);
}

/* An empty `from` has no settings. */
static void copy_settings(struct directory_apply *a, struct slice from,
			  struct slice to)
{
	copy_setting(a, LIMITS_PREFIX, from, to);
	copy_setting(a, FULL_PREFIX, from, to);
	for (size_t i = 0; i < DOMAIN_EXCESSES; i++)
		copy_setting(a, excess_prefixes[i], from, to);
}

void domain_quota_copy(struct directory_apply *a, struct slice from,
		       struct slice to)
{
	if (get_setting(a->txn, LIMITS_PREFIX, from).len > 0)
		copy_settings(a, from, to);
}

void domain_quota_clear(struct directory_apply *a, struct slice domain)
{
	copy_settings(a, SLICE_NONE, domain);
}
