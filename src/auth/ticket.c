/*
 * Walks down to the ticket of an AP-REQ (ticket.h). The library decodes it.
 */
#include "auth/ticket.h"

#define TAG_OID 0x06
#define TAG_SEQUENCE 0x30
#define TAG_TOKEN 0x60
#define TAG_AP_REQ 0x6e
#define TAG_FIRST_FIELD 0xa0
#define TAG_TICKET_FIELD 0xa3

#define LONG_LENGTH 0x80 /* plus the number of bytes that follow */
#define LENGTH_BYTES_MAX 4
#define TOKEN_ID_SIZE 2

/* Cuts off one element and returns its content. A fault empties both. */
static struct slice cut_element(struct slice *rest, unsigned tag)
{
	struct slice in = *rest;
	size_t head = 2;
	size_t len;

	*rest = SLICE_NONE;
	if (in.len < head || in.data[0] != tag)
		return SLICE_NONE;
	len = in.data[1];
	if (len >= LONG_LENGTH) {
		size_t bytes = len - LONG_LENGTH;

		if (bytes > LENGTH_BYTES_MAX || bytes > in.len - head)
			return SLICE_NONE;
		for (len = 0; bytes > 0; bytes--)
			len = len << 8 | in.data[head++];
	}
	if (len > in.len - head)
		return SLICE_NONE;
	*rest = slice_from(in, head + len);
	return slice_of(in.data + head, len);
}

struct slice ticket_find(struct slice token)
{
	struct slice rest = cut_element(&token, TAG_TOKEN);
	struct slice request, fields;

	(void)cut_element(&rest, TAG_OID);
	rest = slice_from(rest, TOKEN_ID_SIZE);
	request = cut_element(&rest, TAG_AP_REQ);
	fields = cut_element(&request, TAG_SEQUENCE);
	for (unsigned tag = TAG_FIRST_FIELD; tag < TAG_TICKET_FIELD; tag++)
		(void)cut_element(&fields, tag);
	return cut_element(&fields, TAG_TICKET_FIELD);
}
