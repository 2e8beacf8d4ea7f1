/*
 * Fields of asks and answers.
 */
#include "proxy/channel_fields.h"

#include "base/panic.h"

static const struct {
	enum imap_ask_kind ask;
	enum channel_kind kind;
} kinds[] = {
#define ROW_DIRECTORY(name)
#define ROW_LOG(name)
#define ROW_COPY(name) { IMAP_ASK_##name, CHANNEL_##name },
#define X(name, way, ...) ROW_##way(name)
	IMAP_ASK_TABLE(X)
#undef X
};

enum channel_kind channel_kind_of(enum imap_ask_kind kind)
{
	for (size_t i = 0; i < ARRAY_LEN(kinds); i++)
		if (kinds[i].ask == kind)
			return kinds[i].kind;
	PANIC("request %d cannot be sent over a channel", (int)kind);
}

bool channel_kind_find(uint8_t number, enum imap_ask_kind *kind_r)
{
	for (size_t i = 0; i < ARRAY_LEN(kinds); i++) {
		if ((uint8_t)kinds[i].kind != number)
			continue;
		*kind_r = kinds[i].ask;
		return true;
	}
	return false;
}

struct imap_view **channel_answer_view(struct imap_ask *ask)
{
	switch (channel_kind_of(ask->kind)) {
	case CHANNEL_OPEN:
		return &container_of(ask, struct imap_ask_open, ask)->view;
	case CHANNEL_SYNC:
		return &container_of(ask, struct imap_ask_sync, ask)->now;
	case CHANNEL_STATUS:
	case CHANNEL_STATUSES:
	case CHANNEL_QUOTA:
	case CHANNEL_ROWS:
	case CHANNEL_READ:
	case CHANNEL_STRUCTURE:
	case CHANNEL_SEARCH:
	case CHANNEL_SEARCH_IN:
	case CHANNEL_SORT:
	case CHANNEL_CHANGES:
		break;
	}
	return NULL;
}

bool channel_ask_watches(enum imap_ask_kind kind)
{
	switch (channel_kind_of(kind)) {
	case CHANNEL_OPEN:
	case CHANNEL_SYNC:
	case CHANNEL_ROWS:
	case CHANNEL_READ:
	case CHANNEL_STRUCTURE:
	case CHANNEL_SEARCH:
	case CHANNEL_SORT:
	case CHANNEL_CHANGES:
		return true;
	case CHANNEL_SEARCH_IN:
	case CHANNEL_STATUS:
	case CHANNEL_STATUSES:
	case CHANNEL_QUOTA:
		break;
	}
	return false;
}

void channel_owned_uids(struct codec *codec, struct uidset *uids)
{
	struct arena *arena = codec->arena;

	if (codec_decodes(codec))
		uidset_fini(uids);
	codec->arena = NULL;
	codec_uids_any(codec, uids, UINT32_MAX);
	codec->arena = arena;
}

void channel_view(struct codec *codec, struct imap_view **view,
		  uint64_t mailbox)
{
	struct imap_view read = { 0 };
	struct imap_view *fields = codec_decodes(codec) ? &read : *view;

	codec_var64(codec, &fields->modseq);
	codec_var32(codec, &fields->uidnext);
	channel_owned_uids(codec, &fields->uids);
	if (codec_decodes(codec))
		*view = imap_view_new(mailbox, read.modseq, read.uidnext,
				      &read.uids);
}

void channel_answer_fini(struct imap_ask *ask)
{
	struct imap_view **view = channel_answer_view(ask);

	if (view)
		imap_view_unref(view);
	else if (ask->kind == IMAP_ASK_SEARCH ||
		 ask->kind == IMAP_ASK_SEARCH_IN)
		uidset_fini(&container_of(ask, struct imap_ask_search, ask)
				     ->matches);
	else if (ask->kind == IMAP_ASK_CHANGES)
		uidset_fini(&container_of(ask, struct imap_ask_changes, ask)
				     ->vanished);
}
