/*
 * Parcels as bytes (parcel.h).
 */
#include "server/protocols/dav/schedule/parcel.h"

#define PARCEL_VERSION 1

static size_t first_with_text(const struct parcel *parcel, struct slice text)
{
	size_t at = 0;

	while (parcel->messages[at].itip.text.data != text.data ||
	       parcel->messages[at].itip.text.len != text.len)
		at++;
	return at;
}

static void message_fields(struct codec *codec, struct parcel *parcel,
			   size_t at)
{
	struct parcel_message *message = &parcel->messages[at];
	struct itip_message *itip = &message->itip;
	uint64_t same =
		codec_decodes(codec) ? 0 : first_with_text(parcel, itip->text);

	itip->method =
		codec_enum(codec, itip->method, ITIP_REQUEST, ITIP_CANCEL);
	codec_bytes(codec, &itip->from, PARCEL_MAX);
	codec_bytes(codec, &itip->to, PARCEL_MAX);
	codec_bool(codec, &itip->refresh);
	codec_var64(codec, &itip->user);
	message->recipient.id = itip->user;
	codec_var64(codec, &message->recipient.inbox);
	codec_bytes(codec, &message->recipient.name, PARCEL_MAX);
	codec_var(codec, &same, at);
	if (same < at)
		itip->text = parcel->messages[same].itip.text;
	else
		codec_bytes(codec, &itip->text, PARCEL_MAX);
}

void parcel_messages_fields(struct codec *codec, struct parcel *parcel)
{
	void *array = parcel->messages;
	size_t count;

	count = codec_array(codec, &parcel->count, DUTY_MESSAGES_MAX,
			    sizeof(*parcel->messages), &array);
	parcel->messages = array;
	for (size_t i = 0; i < count && !codec->err; i++)
		message_fields(codec, parcel, i);
}

static void parcel_fields(struct codec *codec, struct parcel *parcel)
{
	(void)codec_enum(codec, PARCEL_VERSION, PARCEL_VERSION, PARCEL_VERSION);
	resource_record_fields(codec, &parcel->event);
	codec_signed(codec, &parcel->made_s);
	parcel_messages_fields(codec, parcel);
}

enum err parcel_encode(const struct parcel *parcel, struct buf *out)
{
	struct codec codec = codec_encoder(out, PARCEL_MAX);
	struct parcel fields = *parcel;

	parcel_fields(&codec, &fields);
	return codec_end(&codec);
}

enum err parcel_decode(struct slice bytes, struct arena *arena,
		       struct parcel *parcel_r)
{
	struct codec codec = codec_decoder(bytes, arena);

	*parcel_r = (struct parcel){ 0 };
	parcel_fields(&codec, parcel_r);
	return codec_end(&codec);
}
