/*
 * Parses PROXY protocol headers. Of the TLVs only PP2_TYPE_CRC32C and
 * PP2_TYPE_SSL have a meaning here; the others are checked for their length and
 * skipped.
 */
#include "io/net/proxy_header.h"

#include "io/net/network.h"

#define V1_SIGNATURE SLICE_LIT("PROXY ")
#define V2_SIGNATURE SLICE_LIT("\r\n\r\n\0\r\nQUIT\n")

#define V2_FIXED 16 /* signature, version and command, family, length */
#define V2_LOCAL 0x20
#define V2_PROXY 0x21
#define V2_STREAM 1
#define V2_DGRAM 2

#define TLV_FIXED 3 /* type, length */
#define TLV_CRC32C 0x03
#define TLV_CRC32C_SIZE 4
#define TLV_SSL 0x20
#define TLV_SSL_FIXED 5 /* flags, result of the verification */
#define TLV_SSL_FLAG_TLS 0x01

#define CRC32C_POLYNOMIAL 0x82f63b78U /* reflected */

#define TLS_HANDSHAKE 0x16 /* first byte of a ClientHello */

enum v2_family {
	V2_UNSPEC,
	V2_INET,
	V2_INET6,
	V2_UNIX
};

static enum proxy_header_result bad(struct proxy_header *header,
				    const char *fault)
{
	*header = (struct proxy_header){ .fault = fault };
	return PROXY_HEADER_BAD;
}

/* ---- version 1 ---- */

static bool v1_address(struct slice text, bool v6, struct io_addr *addr_r)
{
	return (slice_has(text, ':')) == v6 && io_addr_parse(text, addr_r);
}

static bool v1_port(struct slice text, uint16_t *port_r)
{
	uint64_t port;

	if (!slice_to_u64(text, UINT16_MAX, &port))
		return false;
	*port_r = (uint16_t)port;
	return true;
}

/* "TCP4 SOURCE DESTINATION SOURCE-PORT DESTINATION-PORT" */
static enum proxy_header_result v1_fields(struct slice fields,
					  struct proxy_header *header)
{
	struct slice family = slice_cut(&fields, ' ');
	bool v6 = slice_eq(family, SLICE_LIT("TCP6"));
	struct io_addr server;

	if (slice_eq(family, SLICE_LIT("UNKNOWN")))
		return PROXY_HEADER_DONE;
	if (!v6 && !slice_eq(family, SLICE_LIT("TCP4")))
		return bad(header, "the protocol is not TCP4, TCP6 or UNKNOWN");
	if (!v1_address(slice_cut(&fields, ' '), v6, &header->client))
		return bad(header, "the source address is invalid");
	/* NGINX names the client's family only, which may not be its own. */
	if (!io_addr_parse(slice_cut(&fields, ' '), &server))
		return bad(header, "the destination address is invalid");
	if (!v1_port(slice_cut(&fields, ' '), &header->client.port) ||
	    !v1_port(fields, &server.port))
		return bad(header, "a port is invalid");
	return PROXY_HEADER_DONE;
}

static enum proxy_header_result v1_parse(struct slice in,
					 struct proxy_header *header)
{
	struct slice line = slice_first(in, PROXY_V1_MAX);
	size_t end = slice_find(line, '\n');

	if (end == PROXY_V1_MAX)
		return bad(header, "the line is longer than 107 bytes");
	if (end == line.len)
		return PROXY_HEADER_MORE;
	line = slice_first(line, end);
	if (!slice_cut_end(&line, '\r'))
		return bad(header, "the line does not end with CRLF");
	header->len = end + 1;
	return v1_fields(slice_from(line, V1_SIGNATURE.len), header);
}

/* ---- version 2 ---- */

static uint16_t big_endian(const uint8_t *at)
{
	return (uint16_t)(at[0] << 8 | at[1]);
}

/* The checksum covers the whole header, with zeros in place of `value`. */
static bool v2_checksum_matches(struct slice whole, struct slice value)
{
	size_t at = (size_t)(value.data - whole.data);
	uint32_t crc = UINT32_MAX;

	if (value.len != TLV_CRC32C_SIZE)
		return false;
	for (size_t i = 0; i < whole.len; i++) {
		if (i < at || i >= at + value.len)
			crc ^= whole.data[i];
		for (int bit = 0; bit < 8; bit++)
			crc = (crc >> 1) ^ ((crc & 1) ? CRC32C_POLYNOMIAL : 0);
	}
	return ~crc == ((uint32_t)big_endian(value.data) << 16 |
			big_endian(value.data + 2));
}

/* `rest` is the end of the header `whole`. */
static enum proxy_header_result v2_tlvs(struct slice whole, struct slice rest,
					struct proxy_header *header)
{
	while (rest.len > 0) {
		size_t len;

		if (rest.len < TLV_FIXED)
			return bad(header, "a TLV is cut short");
		len = big_endian(rest.data + 1);
		if (len > rest.len - TLV_FIXED ||
		    (rest.data[0] == TLV_SSL && len < TLV_SSL_FIXED))
			return bad(header, "a TLV is cut short");
		if (rest.data[0] == TLV_CRC32C &&
		    !v2_checksum_matches(whole,
					 slice_of(rest.data + TLV_FIXED, len)))
			return bad(header, "the CRC32C checksum is wrong");
		if (rest.data[0] == TLV_SSL)
			header->tls = rest.data[TLV_FIXED] & TLV_SSL_FLAG_TLS;
		rest = slice_from(rest, TLV_FIXED + len);
	}
	return PROXY_HEADER_DONE;
}

/* The body has the source and destination addresses, their ports, and TLVs. */
static enum proxy_header_result v2_body(uint8_t kind, struct slice whole,
					struct proxy_header *header)
{
	static const size_t sizes[] = {
		[V2_INET] = 12, [V2_INET6] = 36, [V2_UNIX] = 216
	};
	struct slice body = slice_from(whole, V2_FIXED);
	unsigned family = kind >> 4;
	unsigned transport = kind & 0xfU;
	size_t size;

	if (family > V2_UNIX || transport > V2_DGRAM)
		return bad(header, "the address family is unknown");
	if (family == V2_UNSPEC || transport != V2_STREAM)
		return PROXY_HEADER_DONE;
	size = sizes[family];
	if (body.len < size)
		return bad(header, "the addresses are cut short");
	if (family != V2_UNIX) {
		size_t ports = size - 2 * sizeof(uint16_t);

		header->client = io_addr_of_ip(slice_first(body, ports / 2));
		header->client.port = big_endian(body.data + ports);
	}
	return v2_tlvs(whole, slice_from(body, size), header);
}

static enum proxy_header_result v2_parse(struct slice in,
					 struct proxy_header *header)
{
	const uint8_t *fixed;

	if (in.len < V2_FIXED)
		return PROXY_HEADER_MORE;
	fixed = in.data + V2_SIGNATURE.len;
	if (fixed[0] != V2_LOCAL && fixed[0] != V2_PROXY)
		return bad(header, "the version or command is unknown");
	header->len = V2_FIXED + (size_t)big_endian(fixed + 2);
	if (header->len > PROXY_HEADER_MAX)
		return bad(header, "the header is longer than 4096 bytes");
	if (in.len < header->len)
		return PROXY_HEADER_MORE;
	if (fixed[0] == V2_LOCAL)
		return PROXY_HEADER_DONE;
	return v2_body(fixed[1], slice_first(in, header->len), header);
}

/* ---- either ---- */

static bool may_begin_with(struct slice in, struct slice signature)
{
	return slice_has_prefix(in, slice_first(signature, in.len));
}

enum proxy_header_result proxy_header_parse(struct slice in,
					    struct proxy_header *header_r)
{
	*header_r = (struct proxy_header){ 0 };
	if (in.len == 0)
		return PROXY_HEADER_MORE;
	if (may_begin_with(in, V1_SIGNATURE))
		return v1_parse(in, header_r);
	if (may_begin_with(in, V2_SIGNATURE))
		return v2_parse(in, header_r);
	return bad(header_r,
		   in.data[0] == TLS_HANDSHAKE
			   ? "the connection begins with TLS, not with a header"
			   : "the connection does not begin with a header");
}
