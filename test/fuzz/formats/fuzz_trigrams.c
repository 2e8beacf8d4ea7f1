/*
 * The search index: a message that a text key matches has all trigrams of the
 * key's string; for a fuzzy key, all without a space.
 *
 * Input: the length of the string (one byte), the string, the message.
 */
#include "base/panic.h"
#include "imap/index/trigrams.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static enum err read_memory(void *arg, uint64_t offset, size_t len,
			    struct buf *out)
{
	const struct slice *message = arg;

	MUST(offset + len <= message->len);
	buf_add(out, message->data + offset, len);
	return ERR_NONE;
}

static bool is_hit(struct mail_text *text, struct slice message)
{
	enum mail_text_result result = MAIL_TEXT_MORE;

	while (result == MAIL_TEXT_MORE)
		MUST(!mail_text_step(text, read_memory, &message, &result));
	return result == MAIL_TEXT_HIT;
}

static bool any_key_matches(const struct mime_part *root, struct slice message,
			    const struct mail_needle *needle)
{
	struct mail_text text = { .read = { 0 } };
	bool hit;

	mail_text_begin_body(&text, root, needle);
	hit = is_hit(&text, message);
	mail_text_begin_all(&text, root, needle);
	hit |= is_hit(&text, message);
	if (!mail_needle_is_fuzzy(needle)) {
		mail_text_begin_header(&text,
				       slice_first(message, root->body_begin),
				       SLICE_LIT("to"), needle);
		hit |= is_hit(&text, message);
	}
	mail_text_begin_addresses(&text, root->envelope->to, needle);
	hit |= is_hit(&text, message);
	mail_text_begin_value(&text, root->envelope->subject, needle);
	hit |= is_hit(&text, message);
	mail_text_fini(&text);
	return hit;
}

static bool has(struct trigram_list list, const uint8_t *at)
{
	for (size_t i = 0; i < list.count; i++)
		if (list.at[i] == (uint32_t)(at[0] << 16 | at[1] << 8 | at[2]))
			return true;
	return list.overflow;
}

static void check(struct mail_needle *needle, const struct mime_part *root,
		  struct slice message, struct trigram_list list)
{
	struct slice folded = mail_needle_folded(needle);

	if (any_key_matches(root, message, needle))
		for (size_t i = 0; i + 3 <= folded.len; i++)
			MUST(has(list, folded.data + i) ||
			     (mail_needle_is_fuzzy(needle) &&
			      memchr(folded.data + i, ' ', 3)));
	mail_needle_free(&needle);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct arena arena = { 0 };
	const struct mime_part *root;
	struct trigrams *trigrams;
	struct slice message;
	struct slice key;
	bool done = false;

	if (size < 1 || size - 1 < data[0])
		return 0;
	key = slice_of(data + 1, data[0]);
	message = slice_from(slice_of(data + 1, size - 1), data[0]);
	root = mime_parse(message, &arena);
	trigrams = trigrams_new();
	trigrams_begin(trigrams, root, SLICE_NONE);
	while (!done)
		MUST(!trigrams_step(trigrams, read_memory, &message, &done));
	check(mail_needle_new(key), root, message, trigrams_result(trigrams));
	check(mail_needle_new_fuzzy(key), root, message,
	      trigrams_result(trigrams));
	trigrams_free(&trigrams);
	arena_fini(&arena);
	return 0;
}
