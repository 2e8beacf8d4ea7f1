/*
 * What the table of the directory's commands makes of each function of fields:
 * its encoder, its decoder, its check, its printer and the way to its apply.
 * Also the fields that several commands have, and the results.
 *
 * Failures: a value above its limit or out of its range, and octets that no
 * encoder makes.
 */
#include "cluster/directory/directory_command.h"

#include "cluster/directory/accounts/former_domain.h"
#include "cluster/directory/accounts/scripts.h"
#include "cluster/directory/accounts/sending.h"
#include "cluster/directory/accounts/user_events.h"
#include "cluster/directory/annotation/annotation.h"
#include "cluster/directory/mailboxes/collection.h"
#include "cluster/directory/directory_apply.h"
#include "cluster/directory/members/directory_move.h"
#include "cluster/directory/migration/migration.h"
#include "cluster/directory/migration/old_copy.h"
#include "cluster/directory/accounts/profile.h"
#include "cluster/directory/secrets/secrets.h"
#include "cluster/directory/accounts/uidls.h"
#include "cluster/directory/accounts/people.h"
#include "cluster/directory/accounts/receipt.h"
#include "cluster/directory/undo/erasure.h"
#include "cluster/directory/undo/undo.h"

/* ---- fields that several have ---- */

void new_name_field(struct codec *codec, struct slice *name)
{
	codec_checked_bytes(codec, name, NAMES_MAILBOX_MAX, names_check);
}

void any_name_field(struct codec *codec, struct slice *name)
{
	codec_checked_bytes(codec, name, NAMES_MAILBOX_MAX,
			    names_check_foreign);
}

void user_name_field(struct codec *codec, struct slice *name)
{
	codec_checked_bytes(codec, name, NAMES_USER_MAX, names_check_user);
}

void identifier_field(struct codec *codec, struct slice *identifier)
{
	codec_checked_bytes(codec, identifier, NAMES_IDENTIFIER_MAX,
			    acl_check_identifier);
}

void placement_fields(struct codec *codec, uint8_t *privacy, uint64_t *parent)
{
	const uint8_t has_parent = 1 << 4;
	uint8_t bits = *privacy | (*parent != 0 ? has_parent : 0);

	if (!codec_has_more(codec, bits != 0))
		return;
	codec_bits(codec, &bits,
		   DIRECTORY_PRIVATE_TOP | DIRECTORY_PRIVATE_SUPERIORS |
			   DIRECTORY_PRIVATE_ALL | DIRECTORY_NO_SUPERIORS |
			   DIRECTORY_BOUNDED | DIRECTORY_NO_ANYONE |
			   has_parent);
	*privacy = bits & (uint8_t)~has_parent;
	if (bits & has_parent)
		codec_var64(codec, parent);
	if (bits == 0 || ((bits & has_parent) && *parent == 0))
		codec_fail(codec, ERR_SYNTAX);
}

/* ---- from the table ---- */

/*
 * Each row's encoder and decoder, and two functions that decode a body: apply_x
 * then applies it, and inspect_x prints it if there is a printer.
 */
#define X(kind, number, level, space, x)                                      \
	enum err directory_##x##_encode(const struct directory_##x *command,  \
					struct buf *out)                      \
	{                                                                     \
		struct directory_##x fields = *command;                       \
		struct codec codec = codec_encoder(out, COMMAND_MAX);         \
                                                                              \
		directory_##x##_fields(&codec, &fields);                      \
		return codec_end(&codec);                                     \
	}                                                                     \
                                                                              \
	enum err directory_##x##_decode(struct slice body,                    \
					struct directory_##x *command_r)      \
	{                                                                     \
		struct codec codec = codec_decoder(body, NULL);               \
                                                                              \
		memset(command_r, 0, sizeof(*command_r));                     \
		directory_##x##_fields(&codec, command_r);                    \
		return codec_end(&codec);                                     \
	}                                                                     \
                                                                              \
	static enum err apply_##x(struct directory_apply *a)                  \
	{                                                                     \
		struct directory_##x command;                                 \
		enum err err =                                                \
			directory_##x##_decode(a->command->body, &command);   \
                                                                              \
		return err ? err : directory_apply_##x(a, &command);          \
	}                                                                     \
                                                                              \
	static enum err inspect_##x(struct slice body, struct codec *printer) \
	{                                                                     \
		struct directory_##x command;                                 \
		enum err err = directory_##x##_decode(body, &command);        \
                                                                              \
		if (!err && printer)                                          \
			directory_##x##_fields(printer, &command);            \
		return err;                                                   \
	}
DIRECTORY_COMMAND_LIST(X, COMMAND_ROW_SKIP)
#undef X

static const struct {
	const char *name;
	uint32_t level;
	enum err (*apply)(struct directory_apply *a);
	enum err (*inspect)(struct slice body, struct codec *printer);
} kinds[] = {
#define X(kind, number, level, space, x) \
	{ #kind, level, apply_##x, inspect_##x },
	DIRECTORY_COMMAND_LIST(X, X)
#undef X
};

#define CHECK_NUMBER(kind, number, ...)                                  \
	_Static_assert(                                                  \
		(number) == DIRECTORY_KIND_OF_ROW(DIRECTORY_ROW_##kind), \
		"command numbers are consecutive, and 1024 follows 127");
DIRECTORY_COMMAND_LIST(CHECK_NUMBER, CHECK_NUMBER)

/* This expands to a chain such as `0 <= a && a <= b && b <= c`. */
#define LEVEL_LINK(kind, number, level, ...) (level) && (level) <=
/* clang-format off */
_Static_assert(0 <= DIRECTORY_COMMAND_LIST(LEVEL_LINK, LEVEL_LINK) INT32_MAX,
	       "a later command does not have a lower feature level");
/* clang-format on */

bool directory_command_row(uint16_t kind, size_t *row_r)
{
	switch (kind) {
#define X(name, number, ...)                   \
	case number:                           \
		*row_r = DIRECTORY_ROW_##name; \
		return true;
		DIRECTORY_COMMAND_LIST(X, X)
#undef X
	default:
		return false;
	}
}

enum err directory_command_check(uint16_t kind, uint8_t version,
				 struct slice body)
{
	size_t row;

	if (!directory_command_row(kind, &row) ||
	    version != DIRECTORY_COMMAND_VERSION)
		return ERR_VERSION;
	if (body.len > COMMAND_MAX)
		return ERR_LIMIT;
	return kinds[row].inspect(body, NULL);
}

enum err directory_command_apply(struct directory_apply *a)
{
	size_t row;

	return directory_command_row(a->command->kind, &row)
		       ? kinds[row].apply(a)
		       : ERR_VERSION;
}

enum err directory_command_print(uint16_t kind, struct slice body,
				 struct buf *json)
{
	struct buf scratch = { 0 };
	struct codec printer = codec_printer(json, &scratch);
	enum err err = ERR_VERSION;
	size_t row;

	if (directory_command_row(kind, &row))
		err = kinds[row].inspect(body, &printer);
	buf_fini(&scratch);
	return err;
}

uint32_t directory_command_level(uint16_t kind)
{
	size_t row;

	return directory_command_row(kind, &row) ? kinds[row].level
						 : UINT32_MAX;
}

const char *directory_command_name(uint16_t kind)
{
	size_t row;

	if (kind == DIRECTORY_PURGE)
		return "PURGE_NOW"; /* the mail groups have a PURGE too */
	return directory_command_row(kind, &row) ? kinds[row].name : NULL;
}

/* ---- results ---- */

static void create_result_fields(struct codec *codec,
				 struct directory_create_result *result)
{
	codec_var64(codec, &result->id);
	codec_var64(codec, &result->root);
	codec_var32(codec, &result->group);
	codec_var32(codec, &result->uidvalidity);
	codec_var32(codec, &result->made);
}

static void delete_result_fields(struct codec *codec,
				 struct directory_delete_result *result)
{
	codec_var64(codec, &result->id);
	codec_var64(codec, &result->intent);
	codec_var32(codec, &result->group);
}

static void rename_result_fields(struct codec *codec,
				 struct directory_rename_result *result)
{
	codec_var64(codec, &result->id);
	codec_var32(codec, &result->renamed);
	codec_var64(codec, &result->inbox_id);
}

static void
move_folders_result_fields(struct codec *codec,
			   struct directory_move_folders_result *result)
{
	codec_var64(codec, &result->move);
	codec_var64(codec, &result->mailbox);
	codec_var64(codec, &result->root);
}

static void user_add_result_fields(struct codec *codec,
				   struct directory_user_add_result *result)
{
	codec_var64(codec, &result->id);
	codec_var64(codec, &result->inbox_id);
	codec_var32(codec, &result->group);
	codec_var32(codec, &result->uidvalidity);
}

static void
user_remove_result_fields(struct codec *codec,
			  struct directory_user_remove_result *result)
{
	codec_var64(codec, &result->id);
	codec_var32(codec, &result->group);
	codec_var32(codec, &result->mailboxes);
	codec_added_flag(codec, &result->more);
}

static void
user_forget_result_fields(struct codec *codec,
			  struct directory_user_forget_result *result)
{
	codec_var32(codec, &result->changed);
	codec_bool(codec, &result->more);
}

static void member_add_result_fields(struct codec *codec,
				     struct directory_member_add_result *result)
{
	codec_var32(codec, &result->node);
}

static void member_set_result_fields(struct codec *codec,
				     struct directory_member_set_result *result)
{
	codec_var64(codec, &result->epoch);
}

static void join_result_fields(struct codec *codec,
			       struct directory_join_result *result)
{
	codec_var32(codec, &result->node);
	codec_u8(codec, &result->roles);
	codec_var32(codec, &result->feature_level);
}

static void group_put_result_fields(struct codec *codec,
				    struct directory_group_put_result *result)
{
	codec_var32(codec, &result->group);
	codec_var64(codec, &result->epoch);
	codec_u64(codec, &result->raft_id);
}

static void
foreign_load_result_fields(struct codec *codec,
			   struct directory_foreign_load_result *result)
{
	codec_bytes(codec, &result->refused, DIRECTORY_LOAD_MAX / 8);
	codec_var32(codec, &result->changed);
}

static void migration_result_fields(struct codec *codec,
				    struct directory_migration_result *result)
{
	codec_var64(codec, &result->token);
	codec_var32(codec, &result->group);
	codec_var64(codec, &result->root);
	codec_var64(codec, &result->user);
	codec_var64(codec, &result->migration);
	codec_var64(codec, &result->mailbox);
	codec_var64(codec, &result->replaces);
	codec_var64(codec, &result->hold);
	codec_var32(codec, &result->mailboxes);
	codec_var32(codec, &result->foreign);
	codec_var32(codec, &result->renewed);
}

COMMAND_RESULT_DEFINE(directory_create, create_result_fields)
COMMAND_RESULT_DEFINE(directory_delete, delete_result_fields)
COMMAND_RESULT_DEFINE(directory_rename, rename_result_fields)
COMMAND_RESULT_DEFINE(directory_move_folders, move_folders_result_fields)
COMMAND_RESULT_DEFINE(directory_user_add, user_add_result_fields)
COMMAND_RESULT_DEFINE(directory_user_remove, user_remove_result_fields)
COMMAND_RESULT_DEFINE(directory_user_forget, user_forget_result_fields)
COMMAND_RESULT_DEFINE(directory_member_add, member_add_result_fields)
COMMAND_RESULT_DEFINE(directory_member_set, member_set_result_fields)
COMMAND_RESULT_DEFINE(directory_join, join_result_fields)
COMMAND_RESULT_DEFINE(directory_group_put, group_put_result_fields)
COMMAND_RESULT_DEFINE(directory_foreign_load, foreign_load_result_fields)
COMMAND_RESULT_DEFINE(directory_migration, migration_result_fields)
