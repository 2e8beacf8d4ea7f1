/*
 * The weights and the wire format of a node's troubles (trouble.h).
 */
#include "cluster/plan/trouble.h"

#include <string.h>

#include "base/text/printable.h"
#include "raft/apply/codec.h"

#define TROUBLE_VERSION 1

static const struct {
	const char *kind;
	struct trouble_weight weight;
} weights[] = {
	{ "links", { .only_warns = true } },
	{ "map_filling", { .only_warns = true } },
	{ "certificate_expiring",
	  { .only_warns = true, .is_consequence = true } },
	{ "certificate_missing",
	  { .only_warns = true, .is_consequence = true } },
	{ "acme", { .only_warns = true, .is_consequence = true } },
	{ "backup_late", { .only_warns = true, .is_consequence = true } },
	{ "backup_standby", { .only_warns = true, .is_consequence = true } },
	{ "objects_stalled", { .only_warns = true, .is_consequence = true } },
	{ "witness_filling", { .is_consequence = true } },
	{ "writes_held", { .is_consequence = true } },
	{ "slots", { .is_consequence = true } },
	{ "scheduling", { .is_consequence = true } },
	{ "change_stalled", { .is_consequence = true } },
	{ "catch_up_stalled", { .is_consequence = true } },
	{ "cleanup_stalled", { .is_consequence = true } },
	{ "user_move_stalled", { .is_consequence = true } },
	{ "migration_stalled", { .is_consequence = true } },
	{ "crashed", { .is_consequence = true } },
	{ "set_aside", { .is_consequence = true } },
	{ "job_failed", { .is_consequence = true } },
	{ "sandbox", { .is_consequence = true } },
	{ "deleted_mail", { .is_consequence = true } },
	{ "kept_mail", { .is_consequence = true } },
	{ "late_mail", { .is_consequence = true } },
};

struct trouble_weight trouble_weight(const char *kind)
{
	for (size_t i = 0; i < ARRAY_LEN(weights); i++)
		if (strcmp(kind, weights[i].kind) == 0)
			return weights[i].weight;
	return (struct trouble_weight){ 0 };
}

static void text_codec(struct codec *codec, struct slice *text, size_t max)
{
	codec_bytes(codec, text, max);
	if (text->len == 0 || printable_span(*text) < text->len)
		codec_fail(codec, ERR_INVALID);
}

static void list_codec(struct codec *codec, struct trouble_list *list)
{
	uint8_t version = TROUBLE_VERSION;

	codec_u8(codec, &version);
	if (version != TROUBLE_VERSION)
		codec_fail(codec, ERR_VERSION);
	codec_var(codec, &list->count, TROUBLES_MAX);
	for (size_t i = 0; codec->err == ERR_NONE && i < list->count; i++) {
		struct trouble *trouble = &list->items[i];

		text_codec(codec, &trouble->kind, TROUBLE_KIND_MAX);
		text_codec(codec, &trouble->problem, TROUBLE_TEXT_MAX);
		text_codec(codec, &trouble->remedy, TROUBLE_TEXT_MAX);
	}
}

enum err trouble_list_encode(const struct trouble_list *list, struct buf *out)
{
	struct codec codec = codec_encoder(out, SIZE_MAX);
	struct trouble_list fields = *list;

	list_codec(&codec, &fields);
	return codec_end(&codec);
}

enum err trouble_list_decode(struct slice in, struct trouble_list *list_r)
{
	struct codec codec = codec_decoder(in, NULL);

	*list_r = (struct trouble_list){ 0 };
	list_codec(&codec, list_r);
	return codec_end(&codec);
}

void trouble_text_clean(struct buf *text)
{
	if (text->len > TROUBLE_TEXT_MAX)
		text->len = TROUBLE_TEXT_MAX;
	for (size_t i = 0; i < text->len; i++) {
		i += printable_span(slice_from(buf_slice(text), i));
		if (i < text->len)
			text->data[i] = '?';
	}
}

void trouble_text_to_ascii(struct buf *text)
{
	for (size_t i = 0; i < text->len; i++)
		if (text->data[i] > '~')
			text->data[i] = '?';
}
