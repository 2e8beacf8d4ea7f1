/*
 * Sort keys, threads and previews of any mail: every message is in a result
 * once, a channel accepts the result, and a preview is short, valid text.
 *
 * The input is messages with a form feed between them.
 */
#include "base/codec/codec.h"
#include "base/panic.h"
#include "base/text/unicode.h"
#include "../../support/sort_give.h"
#include "mail/preview.h"

#define MESSAGES_MAX 64

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static enum err read_start(void *arg, size_t len, struct buf *out)
{
	buf_add_slice(out, slice_first(*(const struct slice *)arg, len));
	return ERR_NONE;
}

static void check_preview(struct slice message, struct arena *arena)
{
	const struct mime_part *root = mime_parse(message, arena);
	struct mail_range range = mail_preview_range(root);
	struct buf text = { 0 };
	size_t characters = 0;

	if (range.len > 0)
		mail_preview(mail_preview_part(root),
			     slice_of(message.data + range.offset,
				      (size_t)range.len),
			     &text);
	MUST(utf8_valid(buf_slice(&text)));
	for (size_t i = 0; i < text.len; i++) {
		MUST(text.data[i] >= ' ');
		characters += (text.data[i] & 0xc0) != 0x80;
	}
	MUST(characters <= MAIL_PREVIEW_CHARACTERS);
	buf_fini(&text);
}

static void check_order(struct sort_keys *keys, const struct sort_order *order,
			struct slice *messages, const struct uidset *uids,
			struct arena *arena)
{
	struct sort_job *job = sort_job_new(keys, order, uids);
	struct uidset seen = { 0 };
	struct buf packed = { 0 };
	struct sort_result result;
	enum sort_state state;
	struct codec codec;

	while ((state = sort_job_step(job)) != SORT_DONE) {
		struct sort_row row = { .read = read_start };

		MUST(state != SORT_TOO_LARGE);
		if (state != SORT_NEEDS_ROW)
			continue;
		row.arg = &messages[sort_job_wanted(job) - 1];
		row.size = messages[sort_job_wanted(job) - 1].len;
		sort_give_wanted(job, &row);
	}
	result = sort_job_result(job, arena);
	codec = codec_encoder(&packed, SIZE_MAX);
	sort_result_fields(&codec, order, uids, &result);
	codec = codec_decoder(buf_slice(&packed), arena);
	sort_result_fields(&codec, order, uids, &result);
	MUST(codec_end(&codec) == ERR_NONE);
	sort_uids_to_set(result.uids, result.count, &seen);
	MUST(uidset_eq(&seen, uids));
	uidset_fini(&seen);
	buf_fini(&packed);
	sort_job_free(&job);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct sort_keys *keys = sort_keys_new(&(struct sort_secret){ 0 });
	struct slice rest = slice_of(data, size);
	struct slice messages[MESSAGES_MAX];
	struct uidset uids = { 0 };
	struct arena arena = { 0 };

	for (uint32_t i = 0; i < MESSAGES_MAX && rest.len > 0; i++) {
		messages[i] = slice_cut(&rest, '\f');
		check_preview(messages[i], &arena);
		uidset_add(&uids, i + 1, i + 1);
	}
	for (enum sort_method method = SORT_BY_KEYS; method <= SORT_REFS;
	     method++) {
		struct sort_order order = { .method = method };

		for (enum sort_key key = 0;
		     method == SORT_BY_KEYS && key < SORT_KEYS; key++)
			sort_order_add(&order, key, key % 2);
		check_order(keys, &order, messages, &uids, &arena);
	}
	uidset_fini(&uids);
	arena_fini(&arena);
	sort_keys_free(&keys);
	return 0;
}
