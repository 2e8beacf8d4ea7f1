/*
 * The row of two_factor.h. Its key is that of the profile and one more byte, so
 * it comes before the user's credentials.
 */
#include "cluster/directory/accounts/two_factor.h"

#include "base/feature/feature.h"
#include "cluster/directory/accounts/owned_row.h"
#include "cluster/directory/accounts/profile.h"
#include "cluster/directory/directory_codec.h"
#include "cluster/directory/secrets/secrets.h"

#define TABLE DIRECTORY_TABLE_PROFILE
#define RECOVERY_MAX ((size_t)TWO_FACTOR_RECOVERY_CODES * SHA256_SIZE)
#define SECRET_MAX (TWO_FACTOR_SECRET_SIZE + SEALED_OVERHEAD)
#define KNOWN_SETTING SLICE_LIT("login.two_factor")

/* ---- the row ---- */

struct store_key two_factor_key(uint64_t user_id)
{
	struct store_key key = directory_number_key(user_id);

	store_key_u64(&key, 0);
	store_key_u8(&key, 1);
	return key;
}

static void recovery_field(struct codec *codec, struct slice *recovery)
{
	codec_bytes(codec, recovery, RECOVERY_MAX);
	if (recovery->len % SHA256_SIZE != 0)
		codec_fail(codec, ERR_INVALID);
}

void two_factor_fields(struct codec *codec, struct two_factor *factor)
{
	codec_bytes(codec, &factor->secret, SECRET_MAX);
	recovery_field(codec, &factor->recovery);
	codec_var64(codec, &factor->last_step);
	codec_var32(codec, &factor->failures);
	codec_var64(codec, &factor->failed_s);
}

bool two_factor_find(struct store_txn *txn, uint64_t user_id,
		     struct two_factor *factor_r)
{
	struct store_key key = two_factor_key(user_id);

	*factor_r = (struct two_factor){ .secret = SLICE_NONE };
	return ROW_GET(txn, TABLE, store_key_slice(&key), two_factor_fields,
		       factor_r);
}

void two_factor_put(struct directory_apply *a, uint64_t user_id,
		    struct two_factor factor)
{
	struct store_key key = two_factor_key(user_id);

	ROW_PUT(a->txn, a->scratch, TABLE, store_key_slice(&key),
		two_factor_fields, factor);
}

bool two_factor_is_on(struct store_txn *txn, uint64_t user_id)
{
	struct two_factor factor;

	return user_id != 0 && two_factor_find(txn, user_id, &factor) &&
	       factor.secret.len > 0;
}

bool two_factor_is_known(struct store_txn *txn)
{
	struct slice value;

	return directory_setting_find(txn, KNOWN_SETTING, &value);
}

/* The offset of the hash; the length of the list if it is not there. */
static size_t find_recovery(struct slice recovery, const struct sha256 *hash)
{
	size_t at = 0;

	while (at < recovery.len &&
	       !secret_eq(slice_first(slice_from(recovery, at), SHA256_SIZE),
			  sha256_slice(hash)))
		at += SHA256_SIZE;
	return at;
}

bool two_factor_has_recovery(const struct two_factor *factor,
			     const struct sha256 *hash)
{
	return find_recovery(factor->recovery, hash) < factor->recovery.len;
}

/* The clock of the node that counted the last failure may be ahead. */
uint64_t two_factor_wait_s(const struct two_factor *factor, uint64_t now_s)
{
	uint64_t passed_s = now_s > factor->failed_s ? now_s - factor->failed_s
						     : factor->failed_s - now_s;
	uint64_t wait_s = TWO_FACTOR_WAIT_MIN_S;

	if (factor->failures < TWO_FACTOR_FREE_FAILURES)
		return 0;
	for (uint32_t n = TWO_FACTOR_FREE_FAILURES;
	     n < factor->failures && wait_s < TWO_FACTOR_WAIT_MAX_S; n++)
		wait_s *= 2;
	if (wait_s > TWO_FACTOR_WAIT_MAX_S)
		wait_s = TWO_FACTOR_WAIT_MAX_S;
	return passed_s < wait_s ? wait_s - passed_s : 0;
}

/* ---- the actions of PROFILE_EDIT ---- */

static void code_fields(struct codec *codec, struct two_factor_code *code)
{
	code->verdict = codec_enum(codec, code->verdict, TWO_FACTOR_WRONG,
				   TWO_FACTOR_RECOVERY);
	codec_hash(codec, &code->secret_hash);
	codec_var64(codec, &code->now_s);
	codec_var64(codec, &code->step);
	codec_hash(codec, &code->recovery);
}

void two_factor_edit_fields(struct codec *codec,
			    struct directory_profile_edit *edit)
{
	struct two_factor *factor = &edit->factor;

	if (edit->action == PROFILE_FACTOR_ON) {
		codec_bytes(codec, &factor->secret, SECRET_MAX);
		codec_var64(codec, &factor->last_step);
		if (factor->secret.len != TWO_FACTOR_SECRET_SIZE &&
		    !sealed_is(factor->secret))
			codec_fail(codec, ERR_INVALID);
	} else if (edit->action != PROFILE_FACTOR_RESET) {
		code_fields(codec, &edit->code);
	}
	if (edit->action == PROFILE_FACTOR_ON ||
	    edit->action == PROFILE_FACTOR_RENEW)
		recovery_field(codec, &factor->recovery);
}

/* Recovery codes cannot be guessed, so they need not wait. */
static enum err check_code(const struct two_factor *factor,
			   const struct two_factor_code *code)
{
	struct sha256 hash;

	sha256(factor->secret, &hash);
	if (!sha256_eq(&hash, &code->secret_hash))
		return ERR_STALE;
	if (code->verdict == TWO_FACTOR_RECOVERY)
		return two_factor_has_recovery(factor, &code->recovery)
			       ? ERR_NONE
			       : ERR_INUSE;
	if (two_factor_wait_s(factor, code->now_s) > 0)
		return ERR_LOCKED;
	return code->verdict == TWO_FACTOR_STEP &&
			       code->step <= factor->last_step
		       ? ERR_INUSE
		       : ERR_NONE;
}

/* `rest` takes the remaining recovery codes. */
static void spend_code(struct two_factor *factor,
		       const struct two_factor_code *code, struct buf *rest)
{
	size_t at = find_recovery(factor->recovery, &code->recovery);

	factor->failures = 0;
	factor->failed_s = 0;
	if (code->verdict == TWO_FACTOR_STEP) {
		factor->last_step = code->step;
		return;
	}
	buf_add_slice(rest, slice_first(factor->recovery, at));
	buf_add_slice(rest, slice_from(factor->recovery, at + SHA256_SIZE));
	factor->recovery = buf_slice(rest);
}

static enum err use_code(struct directory_apply *a,
			 const struct directory_user *user,
			 const struct directory_profile_edit *edit,
			 struct two_factor factor)
{
	enum err err = check_code(&factor, &edit->code);
	struct buf rest = { 0 };

	if (err)
		return err;
	if (edit->code.verdict == TWO_FACTOR_WRONG) {
		factor.failures += factor.failures < UINT32_MAX;
		factor.failed_s = edit->code.now_s;
		two_factor_put(a, user->id, factor);
		return ERR_NONE;
	}
	spend_code(&factor, &edit->code, &rest);
	if (edit->action == PROFILE_FACTOR_LOGIN)
		err = credential_add(a, user, &edit->credential);
	else if (edit->action == PROFILE_FACTOR_RENEW)
		factor.recovery = edit->factor.recovery;
	else
		factor = (struct two_factor){ .secret = SLICE_NONE };
	if (!err)
		two_factor_put(a, user->id, factor);
	buf_fini(&rest);
	return err;
}

/* A row that is off stays, so that a restore does not turn it on again. */
enum err two_factor_edit(struct directory_apply *a,
			 const struct directory_user *user,
			 const struct directory_profile_edit *edit)
{
	bool turns_on = edit->action == PROFILE_FACTOR_ON;
	struct two_factor factor;

	if (!level_has(a->counters.feature_level, FEATURE_TWO_FACTOR))
		return ERR_CANNOT;
	(void)two_factor_find(a->txn, user->id, &factor);
	if (turns_on && secret_is_lost(a->txn, factor.secret))
		factor.secret = SLICE_NONE;
	if (turns_on == (factor.secret.len > 0))
		return turns_on ? ERR_EXISTS : ERR_NOTFOUND;
	if (turns_on && !two_factor_is_known(a->txn))
		directory_setting_write(a, KNOWN_SETTING, SLICE_LIT("yes"));
	if (turns_on || edit->action == PROFILE_FACTOR_RESET) {
		two_factor_put(a, user->id, edit->factor);
		sessions_drop(a->txn, user->id, edit->session);
		return ERR_NONE;
	}
	/* A write ends the life of borrowed slices. */
	factor.secret = arena_slice(a->arena, factor.secret);
	factor.recovery = arena_slice(a->arena, factor.recovery);
	return use_code(a, user, edit, factor);
}
