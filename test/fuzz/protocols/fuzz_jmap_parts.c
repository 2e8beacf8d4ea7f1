/*
 * The input as a message for links.h and outgoing.h, and as each format of
 * index.h.
 */
#include "base/panic.h"
#include "jmap/index.h"
#include "jmap/links.h"
#include "jmap/outgoing.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* What was decoded is encoded in a form that decodes to the same. */
#define FORMAT(x)                                                      \
	static void check_##x(struct slice input)                      \
	{                                                              \
		struct buf first = { 0 }, second = { 0 };              \
		struct unpack in = unpack_of(input);                   \
		struct jmap_##x value;                                 \
                                                                       \
		if (!jmap_##x##_take(&in, &value))                     \
			return;                                        \
		jmap_##x##_add(&value, &first);                        \
		in = unpack_of(buf_slice(&first));                     \
		MUST(jmap_##x##_take(&in, &value) && unpack_end(&in)); \
		jmap_##x##_add(&value, &second);                       \
		MUST(slice_eq(buf_slice(&first), buf_slice(&second))); \
		buf_fini(&first);                                      \
		buf_fini(&second);                                     \
	}

FORMAT(read)
FORMAT(states)
FORMAT(counts)
FORMAT(email)
FORMAT(change)

static void check_links(struct slice message)
{
	struct buf links = { 0 };

	jmap_links_add(message, &links);
	MUST(links.len % JMAP_LINK_SIZE == 0 &&
	     links.len / JMAP_LINK_SIZE <= JMAP_LINKS_MAX);
	buf_fini(&links);
}

/* A plain header loses all its Bcc fields, and keeps its senders. */
static void check_outgoing(struct slice message)
{
	json_t *from = jmap_plain_addresses(message, "From");
	json_t *from_after, *bcc_after;
	struct buf out = { 0 };

	(void)jmap_is_mail_address(message);
	jmap_add_without_bcc(message, &out);
	from_after = jmap_plain_addresses(buf_slice(&out), "From");
	bcc_after = jmap_plain_addresses(buf_slice(&out), "Bcc Resent-Bcc");
	MUST(out.len <= message.len);
	MUST(!jmap_header_is_plain(message) ||
	     ((from ? json_equal(from, from_after) : !from_after) &&
	      bcc_after && json_array_size(bcc_after) == 0));
	json_decref(from);
	json_decref(from_after);
	json_decref(bcc_after);
	buf_fini(&out);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct slice input = slice_of(data, size);

	check_read(input);
	check_states(input);
	check_counts(input);
	check_email(input);
	check_change(input);
	check_links(input);
	check_outgoing(input);
	return 0;
}
