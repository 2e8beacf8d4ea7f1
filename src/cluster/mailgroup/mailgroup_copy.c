/*
 * COPY and MOVE inside the group, in one step or staged.
 *
 * The messages that are there are chosen and looked at, their keywords get
 * numbers in the target, then each is written there, with what every user has
 * seen; MOVE expunges them at the source. Staged copies are written ahead of
 * UIDNEXT and HIGHESTMODSEQ and belong to nobody until REVEAL moves both
 * behind them (mailgroup_command.h).
 *
 * Failures are refusals before anything is written.
 */
#include "base/feature/feature.h"
#include "base/mem.h"
#include "cluster/mailgroup/mailgroup_backup.h"
#include "cluster/mailgroup/mailgroup_copying.h"
#include "cluster/mailgroup/mailgroup_events.h"
#include "raft/apply/meta.h"

#define MODSEQ_MAX ((uint64_t)INT64_MAX)

/*
 * Bytes of large MIME structures that one command copies. Further ones are left
 * out, and parsed from their bodies when they are needed.
 */
#define LARGE_STRUCTURE 4096
#define COPIED_STRUCTURES_MAX ((size_t)2 * 1024 * 1024)

/* ---- looking ---- */

enum err copying_open(struct mailgroup_apply *a, struct copying *c,
		      uint64_t source, const struct mailgroup_target *target)
{
	enum err err = mailgroup_box_open(&c->source, a, source, 0);

	if (err == ERR_NONE)
		err = mailgroup_box_open(&c->target, a, target->mailbox,
					 target->root);
	return err;
}

static void choose_one(struct copying *c, uint32_t uid)
{
	struct store_txn *txn = c->source.apply->txn;
	struct copied *message = &c->messages[c->count];
	struct mailgroup_fixed fixed;

	if (!mailgroup_state_get(txn, c->source.id, uid, &message->state))
		return;
	if (c->move && message->state.claim != 0) {
		c->left_claimed = true;
		return;
	}
	message->state.claim = 0; /* the copy is nobody's */
	row_want(txn, mailgroup_fixed_get(txn, c->source.id, uid, &fixed));
	message->state.flags &= (uint8_t)~c->left_out.flags;
	if (c->left_out.keywords)
		message->state.keywords = (struct mailgroup_keyword_bits){ 0 };
	message->uid = uid;
	c->octets += fixed.size;
	c->count++;
}

void copying_choose(struct mailgroup_apply *a, struct copying *c,
		    const struct uidset *uids)
{
	c->messages = arena_zalloc(a->arena, (size_t)uidset_size(uids),
				   sizeof(*c->messages));
	for (size_t i = 0; i < uids->count; i++)
		for (uint64_t uid = uids->ranges[i].first;
		     uid <= uids->ranges[i].last && uid < c->source.row.uidnext;
		     uid++)
			choose_one(c, (uint32_t)uid);
}

#define NOT_USED 0
#define NOT_CARRIED 1
#define FIRST_MAPPED 2 /* plus the target's number */

/* Gives numbers at the target in the order of the source's. */
static enum err make_map(struct mailgroup_apply *a, struct copying *c,
			 uint16_t *map, unsigned count)
{
	mailgroup_names_load(a, &c->source.names, c->source.id);
	for (uint32_t i = 0; i < c->count; i++)
		for (unsigned n = 0;
		     keyword_set_next(&c->messages[i].state.keywords, &n); n++)
			map[n] = NOT_CARRIED;
	for (unsigned n = 0; n < count; n++) {
		struct slice name;
		struct mailgroup_keyword_list list = { &name, 1 };
		struct mailgroup_keyword_bits one;
		unsigned mapped = 0;
		enum err err;

		if (map[n] == NOT_USED)
			continue;
		name = mailgroup_keyword_name(&c->source.names.table, n);
		err = mailgroup_names_carry(a, &c->target.names, c->target.id,
					    &list, &one);
		if (err != ERR_NONE)
			return err;
		if (keyword_set_next(&one, &mapped))
			map[n] = (uint16_t)(FIRST_MAPPED + mapped);
	}
	return ERR_NONE;
}

enum err copying_map_keywords(struct mailgroup_apply *a, struct copying *c)
{
	unsigned count = 0;
	uint16_t *map;
	enum err err;

	for (uint32_t i = 0; i < c->count; i++)
		for (unsigned n = count;
		     keyword_set_next(&c->messages[i].state.keywords, &n); n++)
			count = n + 1;
	if (c->source.id == c->target.id || count == 0)
		return ERR_NONE;
	map = arena_zalloc(a->arena, count, sizeof(*map));
	err = make_map(a, c, map, count);
	for (uint32_t i = 0; err == ERR_NONE && i < c->count; i++) {
		struct mailgroup_keyword_bits *bits =
			&c->messages[i].state.keywords;
		struct mailgroup_keyword_bits mapped = { 0 };

		for (unsigned n = 0; keyword_set_next(bits, &n); n++)
			if (map[n] >= FIRST_MAPPED)
				(void)keyword_set_add(&mapped,
						      map[n] - FIRST_MAPPED);
		*bits = mapped;
	}
	return err;
}

enum err copying_keep_look(struct mailgroup_apply *a, struct copying *c)
{
	enum err err = mailgroup_box_has_room(&c->target, c->count);

	if (err == ERR_NONE && copying_map_keywords(a, c) != ERR_NONE) {
		c->target.names = (struct mailgroup_names){ .loaded = false };
		for (uint32_t i = 0; i < c->count; i++)
			c->messages[i].state.keywords =
				(struct mailgroup_keyword_bits){ 0 };
	}
	return err;
}

/* ---- writing ---- */

/* Each message to the target; gives the UID of the first. */
static uint32_t write_messages(struct mailgroup_apply *a, struct copying *c,
			       bool staged)
{
	uint32_t first_uid = 0;
	size_t large = 0;

	for (uint32_t i = 0; i < c->count; i++) {
		const struct copied *message = &c->messages[i];
		struct mailgroup_fixed fixed;
		uint32_t uid;

		row_want(a->txn, mailgroup_fixed_get(a->txn, c->source.id,
						     message->uid, &fixed));
		if (fixed.structure.len > LARGE_STRUCTURE) {
			large += fixed.structure.len;
			if (large > COPIED_STRUCTURES_MAX &&
			    level_has(meta_feature_level(a->txn),
				      FEATURE_ACCOUNT_BOUNDS))
				fixed.structure = SLICE_NONE;
		}
		if (!c->same_time) {
			fixed.saved_ms = a->command->proposed_at_ms;
			fixed.removal = c->removal;
		}
		if (c->same_uids)
			c->target.row.uidnext = message->uid;
		uid = staged ? mailgroup_box_stage(&c->target, &message->state,
						   &fixed)
			     : mailgroup_box_add(&c->target, &message->state,
						 &fixed);
		first_uid = i == 0 ? uid : first_uid;
	}
	return first_uid;
}

/* Which of the messages has the user seen; gives how many. */
static uint32_t read_seen(struct mailgroup_apply *a, const struct copying *c,
			  uint64_t user, bool *seen)
{
	struct mailgroup_bits bits;
	uint32_t count = 0;

	mailgroup_bits_init(&bits, a->txn,
			    mailgroup_bits_seen(c->source.id, user));
	for (uint32_t i = 0; i < c->count; i++) {
		seen[i] = mailgroup_bits_has(&bits, c->messages[i].uid);
		count += seen[i] ? 1 : 0;
	}
	return count;
}

/* Source and target may be one mailbox: all is read before all is written. */
static void carry_reader(struct mailgroup_apply *a, const struct copying *c,
			 uint64_t from, uint64_t to, uint32_t first_uid,
			 bool staged)
{
	bool *seen = mem_zalloc(c->count, sizeof(*seen));
	struct mailgroup_bits bits;
	uint32_t count = read_seen(a, c, from, seen);

	mailgroup_bits_init(&bits, a->txn,
			    mailgroup_bits_seen(c->target.id, to));
	for (uint32_t i = 0; i < c->count; i++)
		if (seen[i])
			mailgroup_bits_set(&bits, c->same_uids
							  ? c->messages[i].uid
							  : first_uid + i);
	mailgroup_bits_flush(&bits);
	if (count > 0)
		mailgroup_seen_add(a, c->target.id, to,
				   staged ? 0 : (int64_t)count);
	mem_free(seen);
}

/* Another tree may be in another group, to which only one \Seen can go. */
static bool leaves_other_readers(struct mailgroup_apply *a,
				 const struct copying *c)
{
	uint64_t from = c->source.row.root, to = c->target.row.root;

	return c->left_out.user != 0 && from != to &&
	       from != MAILGROUP_KEPT_ROOT && to != MAILGROUP_KEPT_ROOT &&
	       level_has(meta_feature_level(a->txn), FEATURE_FOLDER_MOVES);
}

/*
 * Within a tree, each reader's \Seen goes along. Where it is shared, the user
 * who copies finds the copies as read as the originals were.
 */
static void carry_seen(struct mailgroup_apply *a, const struct copying *c,
		       uint32_t first_uid, bool staged)
{
	const struct mailgroup_mailbox *source = &c->source.row;
	const struct mailgroup_mailbox *target = &c->target.row;
	struct mailgroup_users users = mailgroup_box_users(&c->source);
	uint64_t own_from = mailgroup_reader(source, c->left_out.user);
	uint64_t own_to = mailgroup_reader(target, c->left_out.user);
	bool lost = (c->left_out.flags & MAILGROUP_SEEN) != 0;
	bool shared =
		c->left_out.user != 0
			? source->shared_seen.on || target->shared_seen.on
			: source->shared_seen.on && target->shared_seen.on;

	if (leaves_other_readers(a, c)) {
		if (!lost)
			carry_reader(a, c, own_from, own_to, first_uid, staged);
		return;
	}
	for (size_t u = 0; u < users.count; u++) {
		uint64_t from = users.ids[u];
		uint64_t to =
			c->heir != 0 && from == source->root ? c->heir : from;

		if (to != own_to || (!lost && !shared))
			carry_reader(a, c, from, to, first_uid, staged);
	}
	if (shared && !lost)
		carry_reader(a, c, own_from, own_to, first_uid, staged);
}

static void copied_uids(const struct copying *c, struct uidset *uids_r)
{
	for (uint32_t i = 0; i < c->count; i++)
		uidset_add(uids_r, c->messages[i].uid, c->messages[i].uid);
}

/* ---- COPY and MOVE ---- */

/* For its owner, a move to another root is a deletion. It may write. */
static enum err move_held(struct mailgroup_apply *a, const struct copying *c)
{
	uint64_t root = mailgroup_held_root(a->txn, c->source.id);
	struct uidset uids = { 0 };
	enum err err = ERR_NONE;

	if (root != 0 && root != c->target.row.root) {
		copied_uids(c, &uids);
		err = mailgroup_keep(a, c->source.id, &uids,
				     (struct mailgroup_removal){ 0 });
	} else if (mailgroup_is_kept_id(c->source.id)) {
		mailgroup_hold_refund(a, root, copying_weight(c));
	}
	uidset_fini(&uids);
	return err;
}

static enum err copy_look(struct mailgroup_apply *a,
			  const struct mailgroup_copy *command,
			  struct copying *c)
{
	enum err err = copying_open(a, c, command->source, &command->target);

	if (err != ERR_NONE)
		return err;
	c->left_out = command->left_out;
	c->move = command->move;
	copying_choose(a, c, &command->uids);
	if (c->count == 0 && c->left_claimed)
		return ERR_INUSE;
	err = mailgroup_box_has_room(&c->target, c->count);
	if (err == ERR_NONE && command->move)
		err = mailgroup_box_may_change(&c->source);
	if (err == ERR_NONE &&
	    !(command->move && c->source.row.root == c->target.row.root &&
	      !MUTANT("own_move_counts")))
		err = mailgroup_box_quota(&c->target, &command->target,
					  c->octets, c->count);
	return err == ERR_NONE ? copying_map_keywords(a, c) : err;
}

/* Expunges the originals; gives the MODSEQ of that. */
static uint64_t move_away(struct copying *c, const struct uidset *uids)
{
	if (c->source.id == c->target.id) {
		mailgroup_box_expunge(&c->target, uids);
		return c->target.modseq;
	}
	mailgroup_box_expunge(&c->source, uids);
	mailgroup_box_close(&c->source);
	return c->source.modseq;
}

void copying_write(struct mailgroup_apply *a, bool move, struct copying *c,
		   struct mailgroup_copy_result *result)
{
	if (c->source.row.root != c->target.row.root &&
	    c->target.row.root != MAILGROUP_KEPT_ROOT)
		mailgroup_note_departure(a->txn, a->scratch, c->source.row.root,
					 c->source.sealed ? 0 : c->source.id);
	result->first_uid = write_messages(a, c, false);
	carry_seen(a, c, result->first_uid, false);
	copied_uids(c, &result->copied);
	if (move)
		result->source_modseq = move_away(c, &result->copied);
	mailgroup_box_close(&c->target);
	result->modseq = c->target.modseq;
}

void mailgroup_copy_fields(struct codec *codec, struct mailgroup_copy *command)
{
	mailgroup_mailbox_field(shown_as(codec, "mailbox"), &command->source);
	mailgroup_target_fields(codec, &command->target);
	codec_show_number(codec, "target", command->target.mailbox);
	codec_bool(codec, &command->move);
	codec_uids(shown_as(codec, "uids"), &command->uids, MAILGROUP_ROWS_MAX);
	mailgroup_left_out_field(codec, &command->left_out);
	codec_show_flag(codec, "move", command->move);
}

enum err mailgroup_apply_copy(struct mailgroup_apply *a,
			      struct mailgroup_copy *command)
{
	struct mailgroup_copy_result result = { 0 };
	struct copying *c = ARENA_NEW(a->arena, struct copying);
	enum err err = copy_look(a, command, c);

	if (err == ERR_OVERQUOTA && MUTANT("refused_is_stored"))
		copying_write(a, command->move, c, &result);
	if (!err && command->move)
		err = move_held(a, c);
	if (err)
		return err;
	if (c->count > 0)
		copying_write(a, command->move, c, &result);
	mailgroup_event_copied(&c->target, command->target.purpose, c->count);
	mailgroup_copy_result_encode(&result, &a->result->payload);
	uidset_fini(&result.copied);
	return ERR_NONE;
}

/* ---- COPY_STAGE ---- */

/* The first multiple of 4,096 that leaves the gap to others. */
static uint64_t staging_uid(const struct mailgroup_mailbox *row)
{
	uint64_t above = (uint64_t)row->uidnext + MAILGROUP_COPY_UID_GAP - 1;

	return (above / MAILGROUP_CHUNK + 1) * MAILGROUP_CHUNK;
}

/* Takes numbers ahead of the mailbox's, in memory. */
static enum err stage_begin(struct mailgroup_apply *a,
			    struct mailgroup_mailbox *row)
{
	uint64_t first_uid = staging_uid(row);
	uint64_t modseq =
		row->highestmodseq + row->claimed + MAILGROUP_COPY_MODSEQ_GAP;

	if (row->copying.id.turn != 0)
		return ERR_INUSE;
	if (first_uid > UINT32_MAX || modseq >= MODSEQ_MAX)
		return ERR_LIMIT;
	row->copying = (struct mailgroup_copying){
		.id = a->command->op,
		.since_ms = a->command->proposed_at_ms,
		.first_uid = (uint32_t)first_uid,
		.modseq = modseq,
	};
	return ERR_NONE;
}

/* Is it the copy in the making, as its maker knows it? */
static enum err stage_find(const struct mailgroup_mailbox *row,
			   const struct op_id *copy, uint32_t staged)
{
	const struct mailgroup_copying *copying = &row->copying;

	if (copy->turn == 0 || !command_op_eq(&copying->id, copy) ||
	    copying->dropping || copying->staged != staged)
		return ERR_STALE;
	return ERR_NONE;
}

enum err mailgroup_box_staging(struct mailgroup_box *box,
			       const struct op_id *copy,
			       const struct mailgroup_target *target,
			       uint32_t staged, uint64_t octets,
			       uint64_t messages)
{
	struct mailgroup_apply *a = box->apply;
	struct mailgroup_mailbox *row = &box->row;
	uint64_t count;
	enum err err;

	if (copy->turn == 0)
		err = staged != 0 || a->command->op.turn == 0
			      ? ERR_STALE
			      : stage_begin(a, row);
	else
		err = stage_find(row, copy, staged);
	if (err != ERR_NONE)
		return err;
	count = (uint64_t)row->copying.staged + messages;
	if (count > MAILGROUP_COPY_MAX ||
	    row->copying.first_uid + count > UINT32_MAX)
		return ERR_LIMIT;
	return mailgroup_box_quota(box, target, row->copying.size + octets,
				   count);
}

static enum err stage_look(struct mailgroup_apply *a,
			   const struct mailgroup_copy_stage *command,
			   struct copying *c)
{
	enum err err = copying_open(a, c, command->source, &command->target);

	if (err != ERR_NONE)
		return err;
	c->left_out = command->left_out;
	copying_choose(a, c, &command->uids);
	err = mailgroup_box_staging(&c->target, &command->copy,
				    &command->target, command->staged,
				    c->octets, c->count);
	return err == ERR_NONE ? copying_map_keywords(a, c) : err;
}

static void stage_write(struct mailgroup_apply *a, struct copying *c,
			struct mailgroup_copy_stage_result *result)
{
	if (c->count > 0) {
		result->first_uid = write_messages(a, c, true);
		carry_seen(a, c, result->first_uid, true);
		copied_uids(c, &result->copied);
	}
	result->staged = c->target.row.copying.staged;
	mailgroup_box_close(&c->target);
}

static void show_copy(struct codec *codec, const struct op_id *copy)
{
	if (!codec->json)
		return;
	json_object_begin(codec->json, "copy");
	json_number(codec->json, "slot", copy->slot);
	json_number(codec->json, "turn", copy->turn);
	json_object_end(codec->json);
}

void mailgroup_copy_stage_fields(struct codec *codec,
				 struct mailgroup_copy_stage *command)
{
	codec_op(codec, &command->copy);
	mailgroup_mailbox_field(shown_as(codec, "mailbox"), &command->source);
	mailgroup_target_fields(codec, &command->target);
	codec_show_number(codec, "target", command->target.mailbox);
	codec_var32(codec, &command->staged);
	codec_uids(shown_as(codec, "uids"), &command->uids, MAILGROUP_ROWS_MAX);
	mailgroup_left_out_field(codec, &command->left_out);
	show_copy(codec, &command->copy);
}

enum err mailgroup_apply_copy_stage(struct mailgroup_apply *a,
				    struct mailgroup_copy_stage *command)
{
	struct mailgroup_copy_stage_result result = { 0 };
	struct copying *c = ARENA_NEW(a->arena, struct copying);
	enum err err = stage_look(a, command, c);

	if (err)
		return err;
	stage_write(a, c, &result);
	mailgroup_copy_stage_result_encode(&result, &a->result->payload);
	uidset_fini(&result.copied);
	return ERR_NONE;
}

/* ---- COPY_REVEAL ---- */

static enum err reveal_look(struct mailgroup_apply *a,
			    const struct mailgroup_copy_reveal *command,
			    struct mailgroup_box *box)
{
	const struct mailgroup_target *target = &command->target;
	enum err err =
		mailgroup_box_open(box, a, target->mailbox, target->root);

	if (err == ERR_NONE)
		err = stage_find(&box->row, &command->copy, command->staged);
	if (err == ERR_NONE)
		err = mailgroup_box_quota(box, target, box->row.copying.size,
					  box->row.copying.staged);
	return err;
}

/* What users have seen of the copies counts from now on. */
static void reveal_seen(struct mailgroup_apply *a,
			const struct mailgroup_box *box, uint32_t first_uid)
{
	struct mailgroup_users users = mailgroup_box_users(box);

	for (size_t i = 0; i < users.count; i++) {
		struct mailgroup_bits_of of =
			mailgroup_bits_seen(box->id, users.ids[i]);
		uint32_t count = mailgroup_bits_between(a->txn, &of, first_uid,
							box->row.uidnext);

		if (count > 0)
			mailgroup_seen_add(a, box->id, users.ids[i], count);
	}
}

static void reveal_write(struct mailgroup_apply *a, struct mailgroup_box *box)
{
	struct mailgroup_mailbox *row = &box->row;
	struct mailgroup_copying copying = row->copying;
	struct mailgroup_append_result result = { 0 };

	row->copying = (struct mailgroup_copying){ 0 };
	if (copying.staged > 0) {
		row->uidnext = copying.first_uid + copying.staged;
		row->highestmodseq = copying.modseq;
		row->exists += copying.staged;
		row->size += copying.size;
		row->deleted += copying.deleted;
		row->deleted_size += copying.deleted_size;
		box->gained.messages += copying.staged;
		box->gained.octets += copying.size;
		mailgroup_box_note_recent(box, copying.first_uid);
		reveal_seen(a, box, copying.first_uid);
		result.first_uid = copying.first_uid;
		result.count = copying.staged;
		result.modseq = copying.modseq;
	}
	mailgroup_box_close(box);
	mailgroup_append_result_encode(&result, &a->result->payload);
}

void mailgroup_copy_reveal_fields(struct codec *codec,
				  struct mailgroup_copy_reveal *command)
{
	codec_op(codec, &command->copy);
	mailgroup_target_fields(codec, &command->target);
	codec_show_number(codec, "target", command->target.mailbox);
	codec_var32(codec, &command->staged);
	mailgroup_source_field(codec, &command->source);
	show_copy(codec, &command->copy);
}

enum err mailgroup_apply_copy_reveal(struct mailgroup_apply *a,
				     struct mailgroup_copy_reveal *command)
{
	struct mailgroup_box box;
	enum err err = reveal_look(a, command, &box);

	if (err)
		return err;
	reveal_write(a, &box);
	mailgroup_event_copied(&box, command->target.purpose, command->staged);
	mailgroup_note_copied(a->txn, a->scratch, command->source, box.id);
	return ERR_NONE;
}

/* ---- COPY_DROP ---- */

static void drop_write(struct mailgroup_box *box)
{
	struct mailgroup_copying *copying = &box->row.copying;
	uint32_t count = copying->staged < MAILGROUP_ROWS_MAX
				 ? copying->staged
				 : MAILGROUP_ROWS_MAX;
	struct uidset uids = { 0 };

	copying->dropping = true;
	if (count > 0)
		uidset_add(&uids, copying->first_uid + copying->staged - count,
			   copying->first_uid + copying->staged - 1);
	for (uint32_t i = 0; i < count; i++)
		mailgroup_box_unstage(box);
	if (count > 0)
		mailgroup_box_forget_seen(box, &uids, false);
	if (copying->staged == 0)
		*copying = (struct mailgroup_copying){ 0 };
	mailgroup_box_close(box);
	uidset_fini(&uids);
}

void mailgroup_copy_drop_fields(struct codec *codec,
				struct mailgroup_copy_drop *command)
{
	codec_op(codec, &command->copy);
	mailgroup_mailbox_field(shown_as(codec, "target"), &command->mailbox);
	show_copy(codec, &command->copy);
}

enum err mailgroup_apply_copy_drop(struct mailgroup_apply *a,
				   struct mailgroup_copy_drop *command)
{
	struct mailgroup_more_result result = { false };
	struct mailgroup_box box;
	enum err err = mailgroup_box_open(&box, a, command->mailbox, 0);

	if (err)
		return err;
	if (command->copy.turn != 0 &&
	    command_op_eq(&box.row.copying.id, &command->copy)) {
		drop_write(&box);
		result.more = box.row.copying.id.turn != 0;
	}
	mailgroup_more_result_encode(&result, &a->result->payload);
	return ERR_NONE;
}
