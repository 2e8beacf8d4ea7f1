/*
 * Where the directory has secrets: finding them, and sealing them in place
 * (secrets.h).
 */
#include "cluster/directory/secrets/secrets.h"

#include "cluster/directory/accounts/two_factor.h"
#include "cluster/directory/annotation/annotation_row.h"
#include "cluster/directory/migration/backend_row.h"
#include "cluster/directory/secrets/dkim.h"
#include "cluster/directory/undo/undo_apply.h"

/* Only for random values: a password could be guessed from it. */
static uint64_t stamp_of(struct slice value)
{
	struct sha256 hash;
	struct unpack in;

	sha256(value, &hash);
	in = unpack_of(sha256_slice(&hash));
	return unpack_u64(&in);
}

/* False: the saved row is not that of the user's second factor. */
static bool saved_factor(struct store_txn *txn, uint64_t user,
			 const struct undo_row *row,
			 struct two_factor *factor_r)
{
	struct store_key key = two_factor_key(user);
	struct codec codec;

	if (row->first != DIRECTORY_TABLE_PROFILE ||
	    !slice_eq(slice_first(row->bytes, row->second),
		      store_key_slice(&key)))
		return false;
	*factor_r = (struct two_factor){ .secret = SLICE_NONE };
	codec = codec_decoder(slice_from(row->bytes, key.len), NULL);
	two_factor_fields(&codec, factor_r);
	return row_end(txn, &codec);
}

static bool is_about_push(const struct annotation *entry)
{
	return entry->user == ANNOTATION_SHARED
		       ? slice_eq(entry->name,
				  SLICE_LIT(ANNOTATION_PUSH_IDENTITY))
		       : slice_has_prefix(entry->name,
					  SLICE_LIT(SECRETS_SUBSCRIPTIONS));
}

/* ---- finding ---- */

struct visit {
	struct store_txn *txn;
	secret_visitor *visitor;
	void *arg;
	uint64_t rows;
	bool has_ended;
};

static void show(struct visit *visit, struct secret secret)
{
	visit->rows++;
	if (secret.value.len == 0)
		return;
	if (secret.kind != SECRET_BACKEND && !sealed_is(secret.value))
		secret.stamp = stamp_of(secret.value);
	visit->has_ended = !visit->visitor(visit->arg, &secret);
}

static void visit_backends(struct visit *visit)
{
	struct directory_backend backend;
	struct directory_walk walk;

	directory_backend_walk(&walk, visit->txn);
	while (!visit->has_ended && directory_backend_next(&walk, &backend))
		show(visit, (struct secret){ .kind = SECRET_BACKEND,
					     .name = backend.name,
					     .value = backend.password,
					     .stamp = backend.epoch });
	directory_walk_end(&walk);
}

static void visit_factors(struct visit *visit)
{
	struct directory_walk walk;
	struct directory_user user;
	struct two_factor factor;

	directory_user_walk(&walk, visit->txn, SLICE_NONE);
	while (!visit->has_ended && directory_user_next(&walk, &user)) {
		(void)two_factor_find(visit->txn, user.id, &factor);
		show(visit, (struct secret){ .kind = SECRET_FACTOR,
					     .user = user.id,
					     .name = user.name,
					     .value = factor.secret });
	}
	directory_walk_end(&walk);
}

static void visit_saved_factors(struct visit *visit)
{
	const uint8_t kind = UNDO_SAVED;
	struct directory_walk walk;
	struct undo_row row;

	directory_walk_begin(&walk, visit->txn, DIRECTORY_TABLE_UNDO,
			     slice_of(&kind, 1), slice_of(&kind, 1));
	while (!visit->has_ended && undo_row_step(&walk, &row)) {
		struct secret secret = { .kind = SECRET_SAVED_FACTOR };
		struct slice key = slice_from(walk.cursor.key, 1);
		struct two_factor factor;

		if (store_key_take_u64(&key, &secret.user) &&
		    store_key_take_u64(&key, &secret.number) &&
		    saved_factor(visit->txn, secret.user, &row, &factor))
			secret.value = factor.secret;
		show(visit, secret);
	}
	directory_walk_end(&walk);
}

static void visit_push(struct visit *visit)
{
	struct directory_walk walk;
	struct annotation entry;

	annotation_walk_mailbox(&walk, visit->txn, ANNOTATION_SERVER);
	while (!visit->has_ended && annotation_next(&walk, &entry))
		show(visit, (struct secret){ .kind = SECRET_PUSH,
					     .user = entry.user,
					     .name = entry.name,
					     .value = is_about_push(&entry)
							      ? entry.value
							      : SLICE_NONE });
	directory_walk_end(&walk);
}

static void visit_dkim(struct visit *visit)
{
	struct directory_walk walk;
	struct dkim_keys keys;

	dkim_walk(&walk, visit->txn);
	while (!visit->has_ended && dkim_next(&walk, &keys))
		if (keys.is_published)
			show(visit,
			     (struct secret){ .kind = SECRET_DKIM,
					      .name = keys.domain,
					      .value = keys.current.sealed });
	directory_walk_end(&walk);
}

uint64_t secrets_visit(struct store_txn *txn, secret_visitor *visitor,
		       void *arg)
{
	struct visit visit = { .txn = txn, .visitor = visitor, .arg = arg };

	visit_backends(&visit);
	if (two_factor_is_known(txn)) {
		visit_factors(&visit);
		visit_saved_factors(&visit);
	}
	visit_push(&visit);
	visit_dkim(&visit);
	return visit.rows;
}

/* ---- lists ---- */

static size_t plain_max(enum secret_kind kind)
{
	if (kind == SECRET_PUSH)
		return ANNOTATION_VALUE_MAX - SEALED_OVERHEAD;
	return kind == SECRET_BACKEND ? DIRECTORY_BACKEND_PASSWORD_MAX
				      : TWO_FACTOR_SECRET_SIZE;
}

static void secret_fields(struct codec *codec, struct secret *secret)
{
	secret->kind =
		codec_enum(codec, secret->kind, SECRET_FACTOR, SECRET_PUSH);
	codec_var64(codec, &secret->user);
	codec_var64(codec, &secret->number);
	codec_bytes(codec, &secret->name, ANNOTATION_NAME_MAX);
	codec_bytes(codec, &secret->value,
		    plain_max(secret->kind) + SEALED_OVERHEAD);
	codec_u64(codec, &secret->stamp);
	if (!sealed_is(secret->value) ||
	    slice_find(secret->name, '\0') < secret->name.len)
		codec_fail(codec, ERR_INVALID);
}

enum err secrets_list_add(struct secret secret, struct buf *list)
{
	struct codec codec = codec_encoder(list, COMMAND_MAX);

	secret_fields(&codec, &secret);
	return codec_end(&codec);
}

/* False: the list is at its end, or malformed. */
static bool list_next(struct codec *list, struct secret *secret_r)
{
	if (list->in.rest.len == 0)
		return false;
	*secret_r = (struct secret){ .name = SLICE_NONE };
	secret_fields(list, secret_r);
	return !list->err && unpack_ok(&list->in);
}

void secrets_list_field(struct codec *codec, struct slice *list)
{
	struct secret secret;
	struct codec items;

	codec_bytes(codec, list, COMMAND_MAX);
	items = codec_decoder(*list, NULL);
	while (list_next(&items, &secret))
		continue;
	codec_fail(codec, codec_end(&items));
}

/* ---- sealing ---- */

static bool replaces(const struct secret *sealed, struct slice stored)
{
	return stored.len > 0 && !sealed_is(stored) &&
	       stamp_of(stored) == sealed->stamp;
}

static void seal_factor(struct directory_apply *a, const struct secret *sealed)
{
	struct two_factor factor;

	if (!two_factor_find(a->txn, sealed->user, &factor) ||
	    !replaces(sealed, factor.secret))
		return;
	factor.secret = sealed->value;
	two_factor_put(a, sealed->user, factor);
}

static void seal_saved_factor(struct directory_apply *a,
			      const struct secret *sealed)
{
	struct store_key key =
		undo_pair_key(UNDO_SAVED, sealed->user, sealed->number);
	struct two_factor factor;
	struct buf bytes = { 0 };
	struct undo_row row;
	struct codec codec;

	if (!undo_row_find(a->txn, key, &row) ||
	    !saved_factor(a->txn, sealed->user, &row, &factor) ||
	    !replaces(sealed, factor.secret))
		return;
	factor.secret = sealed->value;
	buf_add_slice(&bytes, slice_first(row.bytes, row.second));
	codec = codec_encoder(&bytes, COMMAND_MAX);
	two_factor_fields(&codec, &factor);
	row.bytes = buf_slice(&bytes);
	if (!codec_end(&codec))
		undo_row_put(a, key, row);
	buf_fini(&bytes);
}

/* The epoch stays, as the backend is the same to its users. */
static void seal_backend(struct directory_apply *a, const struct secret *sealed)
{
	struct directory_backend backend;

	if (!directory_backend_find(a->txn, sealed->name, &backend) ||
	    backend.epoch != sealed->stamp || backend.password.len == 0 ||
	    sealed_is(backend.password))
		return;
	backend.password = sealed->value;
	directory_backend_row_put(a->txn, a->scratch, &backend);
}

static void seal_push(struct directory_apply *a, const struct secret *sealed)
{
	struct annotation entry = { .mailbox = ANNOTATION_SERVER,
				    .user = sealed->user,
				    .name = sealed->name,
				    .value = sealed->value };
	struct annotation old;

	if (!is_about_push(&entry) ||
	    !annotation_row_find(a->txn, &entry, &old) ||
	    !replaces(sealed, old.value))
		return;
	entry.writer = old.writer;
	annotation_row_put(a, &entry);
}

void secrets_seal(struct directory_apply *a, struct slice list)
{
	struct codec items = codec_decoder(list, NULL);
	struct secret sealed;

	while (list_next(&items, &sealed))
		switch (sealed.kind) {
		case SECRET_FACTOR:
			seal_factor(a, &sealed);
			break;
		case SECRET_SAVED_FACTOR:
			seal_saved_factor(a, &sealed);
			break;
		case SECRET_BACKEND:
			seal_backend(a, &sealed);
			break;
		case SECRET_PUSH:
			seal_push(a, &sealed);
			break;
		case SECRET_DKIM: /* no list has one */
			break;
		}
}
