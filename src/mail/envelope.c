/*
 * Envelopes: each wanted field goes to its place by a table. There are no
 * failures.
 */
#include "mail/envelope.h"

#include "base/attr.h"
#include "mail/addresses/plain.h"

enum envelope_field {
	/* lists of addresses; their numbers are places in `tail` */
	ENVELOPE_FROM,
	ENVELOPE_SENDER,
	ENVELOPE_REPLY_TO,
	ENVELOPE_TO,
	ENVELOPE_CC,
	ENVELOPE_BCC,
	/* strings */
	ENVELOPE_DATE,
	ENVELOPE_SUBJECT,
	ENVELOPE_IN_REPLY_TO,
	ENVELOPE_MESSAGE_ID,
	ENVELOPE_NONE, /* not wanted; also their number */
};

static const char *const envelope_names[ENVELOPE_NONE] = {
	[ENVELOPE_FROM] = "From",
	[ENVELOPE_SENDER] = "Sender",
	[ENVELOPE_REPLY_TO] = "Reply-To",
	[ENVELOPE_TO] = "To",
	[ENVELOPE_CC] = "Cc",
	[ENVELOPE_BCC] = "Bcc",
	[ENVELOPE_DATE] = "Date",
	[ENVELOPE_SUBJECT] = "Subject",
	[ENVELOPE_IN_REPLY_TO] = "In-Reply-To",
	[ENVELOPE_MESSAGE_ID] = "Message-ID",
};

static const char *const id_prefixes[MAIL_ID_IRREGULAR + 1] = {
	[MAIL_ID_BARE] = "",
	[MAIL_ID_SPACE] = " ",
	[MAIL_ID_FOLD_SPACE] = "\r\n ",
	[MAIL_ID_FOLD_TAB] = "\r\n\t",
	[MAIL_ID_SPACE_FOLD_SPACE] = " \r\n ",
	[MAIL_ID_SPACE_FOLD_TAB] = " \r\n\t",
};

static enum envelope_field envelope_find(struct slice name)
{
	return (enum envelope_field)slice_index_nocase(name, envelope_names,
						       ENVELOPE_NONE);
}

bool mail_envelope_wants(struct slice name)
{
	return envelope_find(name) != ENVELOPE_NONE;
}

static struct mail_envelope_maker maker_of(struct mail_envelope *env,
					   struct arena *arena)
{
	return (struct mail_envelope_maker){
		.env = env,
		.arena = arena,
		.tail = {
			[ENVELOPE_FROM] = &env->from,
			[ENVELOPE_SENDER] = &env->sender,
			[ENVELOPE_REPLY_TO] = &env->reply_to,
			[ENVELOPE_TO] = &env->to,
			[ENVELOPE_CC] = &env->cc,
			[ENVELOPE_BCC] = &env->bcc,
		},
	};
}

void mail_envelope_begin(struct mail_envelope_maker *maker, struct arena *arena)
{
	*maker = maker_of(ARENA_NEW(arena, struct mail_envelope), arena);
	maker->env->id_form = MAIL_ID_ABSENT;
}

static void envelope_add_string(struct mail_envelope_maker *maker,
				struct slice *place, struct slice value)
{
	if (!place->data)
		*place = mail_header_text(value, maker->arena);
}

/* The form after a field with this value was added. */
static enum mail_id_form id_form_with(const struct mail_envelope *env,
				      struct slice value)
{
	if (env->id_form != MAIL_ID_ABSENT)
		return MAIL_ID_IRREGULAR;
	for (unsigned form = MAIL_ID_BARE; form < MAIL_ID_IRREGULAR; form++) {
		struct slice prefix = slice_str(id_prefixes[form]);

		if (slice_has_prefix(value, prefix) &&
		    slice_eq(slice_from(value, prefix.len), env->message_id))
			return (enum mail_id_form)form;
	}
	return MAIL_ID_IRREGULAR;
}

bool mail_envelope_id_header(const struct mail_envelope *env, struct buf *out)
{
	if (!id_prefixes[env->id_form])
		return env->id_form == MAIL_ID_ABSENT;
	buf_add_str(out, "Message-ID:");
	buf_add_str(out, id_prefixes[env->id_form]);
	buf_add_slice(out, env->message_id);
	buf_add_str(out, "\r\n");
	return true;
}

void mail_envelope_add(struct mail_envelope_maker *maker,
		       const struct mail_header_field *field)
{
	struct mail_envelope *env = maker->env;
	enum envelope_field which = envelope_find(field->name);

	switch (which) {
	case ENVELOPE_DATE:
		envelope_add_string(maker, &env->date, field->value);
		break;
	case ENVELOPE_SUBJECT:
		envelope_add_string(maker, &env->subject, field->value);
		break;
	case ENVELOPE_IN_REPLY_TO:
		envelope_add_string(maker, &env->in_reply_to, field->value);
		break;
	case ENVELOPE_MESSAGE_ID:
		envelope_add_string(maker, &env->message_id, field->value);
		env->id_form = id_form_with(env, field->value);
		break;
	case ENVELOPE_FROM:
	case ENVELOPE_SENDER:
	case ENVELOPE_REPLY_TO:
	case ENVELOPE_TO:
	case ENVELOPE_CC:
	case ENVELOPE_BCC:
		maker->tail[which] = mail_address_parse(
			field->value, maker->arena, maker->tail[which]);
		break;
	case ENVELOPE_NONE:
		break;
	}
}

struct mail_envelope *mail_envelope_finish(struct mail_envelope_maker *maker)
{
	struct mail_envelope *env = maker->env;

	if (!env->sender)
		env->sender = env->from;
	if (!env->reply_to)
		env->reply_to = env->from;
	return env;
}

void mail_envelope_add_or_defer(struct mail_envelope_maker *maker,
				const struct mail_header_field *field,
				struct mail_deferred *deferred)
{
	enum envelope_field which = envelope_find(field->name);
	struct mail_address **tail = NULL;
	struct mail_deferred_field *later;

	if (which >= MAIL_ENVELOPE_LISTS) {
		mail_envelope_add(maker, field);
		return;
	}
	if (!deferred->first)
		tail = mail_address_parse_plain(field->value, maker->arena,
						maker->tail[which]);
	if (tail) {
		maker->tail[which] = tail;
		return;
	}
	later = ARENA_NEW(maker->arena, struct mail_deferred_field);
	later->env = maker->env;
	later->which = which;
	later->value = arena_slice(maker->arena, field->value);
	*(deferred->last ? &deferred->last->next : &deferred->first) = later;
	deferred->last = later;
}

void mail_deferred_finish(const struct mail_deferred *deferred)
{
	const struct mail_deferred_field *field = deferred->first;

	while (field) {
		struct mail_envelope *env = field->env;
		struct mail_envelope_maker maker = maker_of(env, NULL);

		if (env->sender == env->from)
			env->sender = NULL;
		if (env->reply_to == env->from)
			env->reply_to = NULL;
		for (; field && field->env == env; field = field->next) {
			struct mail_address **tail = maker.tail[field->which];

			while (*tail)
				tail = &(*tail)->next;
			*tail = field->list;
			maker.tail[field->which] = tail;
		}
		(void)mail_envelope_finish(&maker);
	}
}
