/*
 * The kinds and the wire format of a node's troubles (trouble.h).
 */
#include "cluster/plan/trouble.h"

#include "base/panic.h"
#include "base/text/printable.h"
#include "raft/apply/codec.h"

#define VERSION_PLAIN 1
#define VERSION_OFFERS 2 /* from FEATURE_STOP_LEASES */

#define READY .service = TROUBLE_READY
#define IMPAIRED(why) .service = TROUBLE_IMPAIRED, .unready_text = (why)
#define CLOSED(why) .service = TROUBLE_CLOSED, .unready_text = (why)

enum {
	WARNING,
	CRITICAL
};
enum {
	CAUSE,
	EFFECT
};
enum {
	SPARE,
	NO_SPARE
};
enum {
	PASSES,
	HOLDS
};

#define TROUBLE(kind, finder, severity, rank, spare, upgrade, rule, screen, \
		readiness, advice)                                          \
	{ .name = (kind),                                                   \
	  .is_critical = (severity) == CRITICAL,                            \
	  .is_effect = (rank) == EFFECT,                                    \
	  .is_no_spare = (spare) == NO_SPARE,                               \
	  .holds_upgrade = (upgrade) == HOLDS,                              \
	  .alert = (rule),                                                  \
	  .page = (screen),                                                 \
	  readiness,                                                        \
	  .remedy = (advice) },

const struct trouble_kind trouble_kinds[] = {
#include "cluster/plan/troubles.def"
};

#undef TROUBLE
#define TROUBLE(kind, finder, severity, rank, spare, upgrade, rule, screen, \
		readiness, advice)                                          \
	_Static_assert(sizeof(kind) <= TROUBLE_KIND_MAX &&                  \
			       sizeof(advice) <= TROUBLE_TEXT_MAX,          \
		       "a report has no room for " kind);
#include "cluster/plan/troubles.def"

const size_t trouble_kind_count = ARRAY_LEN(trouble_kinds);

const struct trouble_kind *trouble_kind_of(struct slice name)
{
	static const struct trouble_kind unknown = {
		.name = "",
		.alert = "NodeTrouble",
		.page = "health",
		.remedy = "",
	};

	for (size_t i = 0; i < ARRAY_LEN(trouble_kinds); i++)
		if (slice_eq(name, slice_str(trouble_kinds[i].name)))
			return &trouble_kinds[i];
	return &unknown;
}

struct trouble trouble_of_kind(const char *name, struct slice problem)
{
	const struct trouble_kind *kind = trouble_kind_of(slice_str(name));

	MUST(kind->name[0] != '\0');
	return (struct trouble){ slice_str(kind->name), problem,
				 slice_str(kind->remedy) };
}

bool trouble_list_has(const struct trouble_list *list, struct slice kind)
{
	for (size_t i = 0; i < list->count; i++)
		if (slice_eq(list->items[i].kind, kind))
			return true;
	return false;
}

static void text_codec(struct codec *codec, struct slice *text, size_t max)
{
	codec_bytes(codec, text, max);
	if (text->len == 0 || printable_span(*text) < text->len)
		codec_fail(codec, ERR_INVALID);
}

static void list_codec(struct codec *codec, struct trouble_list *list)
{
	uint8_t version = list->offers ? VERSION_OFFERS : VERSION_PLAIN;

	codec_u8(codec, &version);
	if (version == VERSION_OFFERS) {
		codec_var(codec, &list->offers, UINT32_MAX);
		codec_var(codec, &list->notes, UINT32_MAX);
	} else if (version != VERSION_PLAIN) {
		codec_fail(codec, ERR_VERSION);
	}
	if (version == VERSION_OFFERS && list->offers == 0)
		codec_fail(codec, ERR_INVALID);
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
