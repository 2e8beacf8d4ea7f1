/*
 * What the table of a mail group's commands makes of each function of fields:
 * its encoder, its decoder, its check, its printer and the way to its apply.
 * Also the fields that several commands have.
 *
 * Failures: a value above its limit or out of its range, and octets that no
 * encoder makes.
 */
#include "cluster/mailgroup/mailgroup_command.h"

#include "base/panic.h"
#include "cluster/mailgroup/mailgroup_events.h"
#include "cluster/mailgroup/mailgroup_hold.h"
#include "cluster/mailgroup/mailgroup_refs.h"
#include "cluster/mailgroup/mailgroup_row.h"
#include "cluster/mailgroup/keywords/mailgroup_recent.h"
#include "cluster/mailgroup/mailgroup_structures.h"
#include "cluster/mailgroup/resource/resource.h"
#include "cluster/mailgroup/schedule/schedule_command.h"
#include "cluster/mailgroup/emails/emails_command.h"
#include "cluster/mailgroup/erase/erase_root.h"
#include "cluster/mailgroup/mailgroup_adopt.h"
#include "cluster/mailgroup/mailgroup_apply.h"
#include "cluster/mailgroup/mailgroup_filter.h"
#include "cluster/mailgroup/mailgroup_kept.h"
#include "cluster/mailgroup/mailgroup_replace.h"
#include "cluster/mailgroup/mailgroup_stores.h"
#include "cluster/mailgroup/move/mailgroup_move.h"
#include "cluster/mailgroup/mailgroup_usage.h"
#include "cluster/mailgroup/objects/objects_command.h"

/* ---- fields that several have ---- */

void mailgroup_mailbox_field(struct codec *codec, uint64_t *mailbox)
{
	codec_var64(codec, mailbox);
	if (*mailbox == 0)
		codec_fail(codec, ERR_INVALID);
}

/* A purpose comes first, after a 0 in the place of the mailbox. */
void mailgroup_target_fields(struct codec *codec,
			     struct mailgroup_target *target)
{
	uint64_t first =
		target->purpose == MAILGROUP_ORDINARY ? target->mailbox : 0;

	codec_var64(codec, &first);
	if (first == 0) {
		target->purpose = codec_enum(codec, target->purpose,
					     MAILGROUP_JUNK, MAILGROUP_TRASHED);
		mailgroup_mailbox_field(codec, &target->mailbox);
	} else {
		target->mailbox = first;
	}
	codec_var64(codec, &target->root);
	codec_var64(codec, &target->quota_octets);
	codec_var64(codec, &target->quota_messages);
}

/* No octet that would end the name somewhere on its way. */
static void keyword_name(struct codec *codec, struct slice *name)
{
	codec_bytes(codec, name, MAILGROUP_KEYWORD_NAME_MAX);
	if (name->len == 0)
		codec_fail(codec, ERR_INVALID);
	for (size_t i = 0; i < name->len && codec->err == ERR_NONE; i++)
		if (name->data[i] <= ' ' || name->data[i] == 0x7f)
			codec_fail(codec, ERR_INVALID);
}

void mailgroup_keyword_list_fields(struct codec *codec,
				   struct mailgroup_keyword_list *list)
{
	CODEC_ARRAY(codec, struct slice, list->names, list->count,
		    MAILGROUP_KEYWORDS_MAX, keyword_name);
}

void mailgroup_holders_fields(struct codec *codec,
			      struct mailgroup_holders *holders)
{
	CODEC_ARRAY(codec, uint64_t, holders->raft_ids, holders->count,
		    COMMAND_HOLDERS_MAX, codec_u64);
}

void mailgroup_date_fields(struct codec *codec, int64_t *date_s,
			   int16_t *zone_min)
{
	int64_t zone = *zone_min;

	codec_signed(codec, date_s);
	codec_signed(codec, &zone);
	if (zone <= -24 * 60 || zone >= 24 * 60)
		codec_fail(codec, ERR_INVALID);
	*zone_min = (int16_t)zone;
}

void mailgroup_message_fields(struct codec *codec,
			      struct mailgroup_message *message)
{
	codec_hash(codec, &message->hash);
	codec_var(codec, &message->size, MAILGROUP_SIZE_MAX);
	mailgroup_date_fields(codec, &message->date_s, &message->zone_min);
	codec_bits(codec, &message->flags, MAILGROUP_FLAGS_ALL);
	mailgroup_keyword_list_fields(codec, &message->keywords);
	codec_bytes(codec, &message->structure, MAILGROUP_STRUCTURE_MAX);
}

void mailgroup_print_flags(struct buf *json, uint8_t flags,
			   const struct mailgroup_keyword_list *keywords)
{
	static const char *const names[] = { "\\Seen", "\\Answered",
					     "\\Flagged", "\\Deleted",
					     "\\Draft" };

	json_array_begin(json, "flags");
	for (size_t i = 0; i < ARRAY_LEN(names); i++)
		if (flags >> i & 1)
			json_text(json, NULL, slice_str(names[i]));
	json_array_end(json);
	json_array_begin(json, "keywords");
	for (size_t i = 0; i < keywords->count; i++)
		json_text(json, NULL, keywords->names[i]);
	json_array_end(json);
}

void mailgroup_new_mail_fields(struct codec *codec,
			       struct mailgroup_append *command)
{
	mailgroup_target_fields(codec, &command->target);
	codec_var64(codec, &command->user);
	mailgroup_holders_fields(codec, &command->holders);
	CODEC_ARRAY(codec, struct mailgroup_message, command->messages,
		    command->count, MAILGROUP_ROWS_MAX,
		    mailgroup_message_fields);
	codec_want(codec, command->count > 0);
}

void mailgroup_source_field(struct codec *codec, uint64_t *source)
{
	if (codec_has_more(codec, *source != 0))
		mailgroup_mailbox_field(codec, source);
}

void mailgroup_guarded_field(struct codec *codec, uint64_t *guarded_ms)
{
	if (!codec_has_more(codec, *guarded_ms != 0))
		return;
	codec_u64(codec, guarded_ms);
	if (*guarded_ms == 0)
		codec_fail(codec, ERR_SYNTAX);
}

void mailgroup_left_out_field(struct codec *codec,
			      struct mailgroup_left_out *left)
{
	if (!codec_has_more(codec,
			    left->flags || left->keywords || left->names_user))
		return;
	codec_bits(codec, &left->flags, MAILGROUP_FLAGS_ALL);
	codec_bool(codec, &left->keywords);
	codec_var64(codec, &left->user);
	left->names_user = !left->flags && !left->keywords;
	if (left->names_user && left->user == 0)
		codec_fail(codec, ERR_SYNTAX);
}

/* ---- from the table ---- */

/* What the column `bodies` says, and what it does with a decoded command. */
#define BRINGS_BODIES true
#define BRINGS_NO_BODIES false
#define LIST_BODIES(x) mailgroup_##x##_bodies(&command, brought)
#define LIST_NO_BODIES(x)

/*
 * Each row's encoder and decoder, and two functions that decode a body: apply_x
 * then applies it, and inspect_x prints it or else lists its bodies.
 */
#define X(kind, number, level, space, x, bodies)                             \
	enum err mailgroup_##x##_encode(const struct mailgroup_##x *command, \
					struct buf *out)                     \
	{                                                                    \
		struct mailgroup_##x fields = *command;                      \
		struct codec codec = codec_encoder(out, COMMAND_MAX);        \
                                                                             \
		mailgroup_##x##_fields(&codec, &fields);                     \
		return codec_end(&codec);                                    \
	}                                                                    \
                                                                             \
	enum err mailgroup_##x##_decode(struct slice body,                   \
					struct arena *arena,                 \
					struct mailgroup_##x *command_r)     \
	{                                                                    \
		struct codec codec = codec_decoder(body, arena);             \
                                                                             \
		memset(command_r, 0, sizeof(*command_r));                    \
		mailgroup_##x##_fields(&codec, command_r);                   \
		return codec_end(&codec);                                    \
	}                                                                    \
                                                                             \
	static enum err apply_##x(struct mailgroup_apply *a)                 \
	{                                                                    \
		struct mailgroup_##x command;                                \
		enum err err = mailgroup_##x##_decode(a->command->body,      \
						      a->arena, &command);   \
                                                                             \
		return err ? err : mailgroup_apply_##x(a, &command);         \
	}                                                                    \
                                                                             \
	static enum err inspect_##x(struct slice body,                       \
				    struct mailgroup_brought *brought,       \
				    struct codec *printer)                   \
	{                                                                    \
		struct mailgroup_##x command;                                \
		enum err err = mailgroup_##x##_decode(body, brought->arena,  \
						      &command);             \
                                                                             \
		if (err)                                                     \
			return err;                                          \
		if (printer) {                                               \
			mailgroup_##x##_fields(printer, &command);           \
			return ERR_NONE;                                     \
		}                                                            \
		LIST_##bodies(x);                                            \
		return brought->err;                                         \
	}
MAILGROUP_COMMAND_LIST(X, COMMAND_ROW_SKIP)
#undef X

static const struct command_row {
	const char *name;
	uint32_t level;
	bool brings_bodies;
	enum err (*apply)(struct mailgroup_apply *a);
	enum err (*inspect)(struct slice body,
			    struct mailgroup_brought *brought,
			    struct codec *printer);
} rows[] = {
#define X(kind, number, level, space, x, bodies) \
	{ #kind, level, BRINGS_##bodies, apply_##x, inspect_##x },
	MAILGROUP_COMMAND_LIST(X, X)
#undef X
};

/* These expand to chains such as `a == b && b + 1 == c && c + 1 == d`. */
#define NUMBER_LINK(kind, number, ...) (number) && (number) + 1 ==
#define LEVEL_LINK(kind, number, level, ...) (level) && (level) <=
/* clang-format off */
_Static_assert(COMMAND_FSM_FIRST + 64 ==
	       MAILGROUP_COMMAND_LIST(NUMBER_LINK, NUMBER_LINK)
	       MAILGROUP_COMMAND_END,
	       "command numbers are consecutive");
_Static_assert(0 <= MAILGROUP_COMMAND_LIST(LEVEL_LINK, LEVEL_LINK) INT32_MAX,
	       "a later command does not have a lower feature level");
/* clang-format on */

/* NULL: not a mail group's. */
static const struct command_row *row_of(uint16_t kind)
{
	if (kind < MAILGROUP_APPEND || kind >= MAILGROUP_COMMAND_END)
		return NULL;
	return &rows[kind - MAILGROUP_APPEND];
}

void mailgroup_bring(struct mailgroup_brought *brought,
		     const struct mailgroup_holders *holders,
		     const struct sha256 *hash)
{
	MUST(holders->count <= COMMAND_HOLDERS_MAX);
	brought->holders = *holders;
	brought->count++;
	if (brought->each)
		brought->each(brought->arg, hash);
}

enum err mailgroup_command_check(uint16_t kind, uint8_t version,
				 struct slice body,
				 struct command_holders *holders_r)
{
	struct arena arena = { 0 };
	struct mailgroup_brought brought = { .arena = &arena };
	const struct command_row *row = row_of(kind);
	enum err err;

	if (!row || version != MAILGROUP_COMMAND_VERSION)
		return ERR_VERSION;
	if (body.len > COMMAND_MAX)
		return ERR_LIMIT;
	err = row->inspect(body, &brought, NULL);
	/* A full group admits EDIT_EMAILS, so only ADD_EMAILS creates any. */
	if (!err &&
	    (kind == MAILGROUP_EDIT_EMAILS || kind == MAILGROUP_ADD_EMAILS) &&
	    row->brings_bodies != (brought.count > 0))
		err = ERR_INVALID;
	if (!err && brought.count > 0) {
		MUST(row->brings_bodies);
		holders_r->needed = true;
		holders_r->count = brought.holders.count;
		for (size_t i = 0; i < brought.holders.count; i++)
			holders_r->raft_ids[i] = brought.holders.raft_ids[i];
	}
	arena_fini(&arena);
	return err;
}

enum err mailgroup_command_apply(struct mailgroup_apply *a)
{
	const struct command_row *row = row_of(a->command->kind);

	return row ? row->apply(a) : ERR_VERSION;
}

enum err mailgroup_apply_within(const struct mailgroup_apply *a, uint16_t kind,
				struct slice body,
				struct command_result *result_r)
{
	struct command command = *a->command;
	struct mailgroup_apply inner = *a;

	MUST(result_r != a->result);
	command.kind = kind;
	command.body = body;
	inner.command = &command;
	inner.result = result_r;
	result_r->refusal = mailgroup_command_apply(&inner);
	return result_r->refusal;
}

enum err mailgroup_command_bodies(uint16_t kind, struct slice body,
				  void (*each)(void *arg,
					       const struct sha256 *),
				  void *arg)
{
	struct arena arena = { 0 };
	struct mailgroup_brought brought = { .each = each,
					     .arg = arg,
					     .arena = &arena };
	const struct command_row *row = row_of(kind);
	enum err err = ERR_NONE;

	if (row && row->brings_bodies)
		err = row->inspect(body, &brought, NULL);
	arena_fini(&arena);
	return err;
}

enum err mailgroup_command_print(uint16_t kind, struct slice body,
				 struct buf *json)
{
	struct arena arena = { 0 };
	struct mailgroup_brought brought = { .arena = &arena };
	struct buf scratch = { 0 };
	struct codec printer = codec_printer(json, &scratch);
	const struct command_row *row = row_of(kind);
	enum err err =
		row ? row->inspect(body, &brought, &printer) : ERR_VERSION;

	buf_fini(&scratch);
	arena_fini(&arena);
	return err;
}

uint32_t mailgroup_command_level(uint16_t kind)
{
	return row_of(kind) ? row_of(kind)->level : UINT32_MAX;
}

const char *mailgroup_command_name(uint16_t kind)
{
	return row_of(kind) ? row_of(kind)->name : NULL;
}
