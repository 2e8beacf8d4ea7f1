/*
 * The identity of a message: two header filters with bounded output. There are
 * no failures.
 */
#include "lmtp/identity.h"

static const struct slice message_id_name = { (const uint8_t *)"Message-ID",
					      sizeof("Message-ID") - 1 };
static const struct slice received_name = { (const uint8_t *)"Received",
					    sizeof("Received") - 1 };

void lmtp_identity_init(struct lmtp_identity *identity)
{
	*identity = (struct lmtp_identity){ 0 };
	mail_header_filter_init(&identity->message_id.filter, &message_id_name,
				1, false);
	mail_header_filter_init(&identity->received.filter, &received_name, 1,
				false);
}

static void field_fini(struct lmtp_identity_field *field)
{
	mail_header_filter_fini(&field->filter);
	buf_fini(&field->text);
}

void lmtp_identity_fini(struct lmtp_identity *identity)
{
	field_fini(&identity->message_id);
	field_fini(&identity->received);
}

static void field_feed(struct lmtp_identity_field *field, struct slice in)
{
	if (field->text.len == LMTP_IDENTITY_FIELD_MAX)
		return;
	mail_header_filter_feed(&field->filter, in, &field->text);
	if (field->text.len > LMTP_IDENTITY_FIELD_MAX)
		field->text.len = LMTP_IDENTITY_FIELD_MAX;
}

void lmtp_identity_feed(struct lmtp_identity *identity, struct slice in)
{
	field_feed(&identity->message_id, in);
	field_feed(&identity->received, in);
}

static struct slice field_value(const struct lmtp_identity_field *field,
				struct arena *arena)
{
	struct slice rest = buf_slice(&field->text);
	struct mail_header_field first;

	if (!mail_header_next(&rest, &first))
		return SLICE_NONE;
	return mail_header_text(first.value, arena);
}

bool lmtp_identity_get(const struct lmtp_identity *identity,
		       struct arena *arena, struct slice *message_id_r)
{
	*message_id_r = field_value(&identity->message_id, arena);
	return message_id_r->len > 0 ||
	       field_value(&identity->received, arena).len > 0;
}
