/*
 * The queries of dns.h, with the C library's resolver.
 */
#include "io/net/dns.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <resolv.h>

#include "base/panic.h"
#include "io/sys.h"

/* tidy: allow globals: threads belong to the process */
static atomic_uint threads;

static const struct type {
	const char *name;
	ns_type code;
	unsigned numbers; /* before its host name */
} types[] = {
	{ "A", ns_t_a, 0 },     { "AAAA", ns_t_aaaa, 0 },
	{ "TXT", ns_t_txt, 0 }, { "MX", ns_t_mx, 1 },
	{ "SRV", ns_t_srv, 3 }, { "CNAME", ns_t_cname, 0 },
};

static bool add_strings(struct slice data, struct buf *out)
{
	while (data.len > 0 && data.data[0] < data.len) {
		for (size_t i = 1; i <= data.data[0]; i++)
			buf_add_octet(out, data.data[i] ? data.data[i] : '?');
		data = slice_from(data, data.data[0] + 1U);
	}
	return data.len == 0;
}

static bool add_record(const ns_msg *message, const struct type *type,
		       struct slice data, struct buf *out)
{
	char text[NS_MAXDNAME];
	bool is_v4 = type->code == ns_t_a;

	if (type->code == ns_t_txt)
		return add_strings(data, out);
	if (is_v4 || type->code == ns_t_aaaa) {
		if (data.len != (is_v4 ? NS_INADDRSZ : NS_IN6ADDRSZ))
			return false;
		buf_add_str(out, inet_ntop(is_v4 ? AF_INET : AF_INET6,
					   data.data, text, sizeof(text)));
		return true;
	}
	if (data.len <= 2 * (size_t)type->numbers)
		return false;
	for (unsigned i = 0; i < type->numbers; i++) {
		buf_printf(out, "%u ", ns_get16(data.data));
		data = slice_from(data, 2);
	}
	if (dn_expand(ns_msg_base(*message), ns_msg_end(*message), data.data,
		      text, sizeof(text)) < 0)
		return false;
	buf_add_str(out, text);
	return true;
}

static bool add_records(struct slice reply, const struct type *type,
			struct buf *out)
{
	ns_msg message;
	ns_rr record;

	if (ns_initparse(reply.data, (int)reply.len, &message) < 0)
		return false;
	for (int i = 0; i < ns_msg_count(message, ns_s_an); i++) {
		if (ns_parserr(&message, ns_s_an, i, &record) < 0)
			return false;
		if (ns_rr_type(record) != type->code)
			continue;
		if (!add_record(
			    &message, type,
			    slice_of(ns_rr_rdata(record), ns_rr_rdlen(record)),
			    out))
			return false;
		buf_add_octet(out, 0);
	}
	return true;
}

bool io_dns_ask(struct io_dns *dns, struct slice name, const char *type,
		struct buf *out)
{
	struct __res_state resolver = { 0 };
	struct buf reply = { 0 };
	struct buf text = { 0 };
	size_t row = 0;
	bool is_known;
	int len;

	while (strcmp(types[row].name, type) != 0)
		MUST(++row < ARRAY_LEN(types));
	if (dns->users == 1 || res_ninit(&resolver) < 0)
		return false;
	buf_add_slice(&text, name);
	len = res_nquery(&resolver, buf_cstr(&text), ns_c_in,
			 (int)types[row].code, buf_reserve(&reply, NS_MAXMSG),
			 NS_MAXMSG);
	is_known = len < 0 ? resolver.res_h_errno == HOST_NOT_FOUND ||
				     resolver.res_h_errno == NO_DATA
			   : add_records(slice_of(reply.data, (size_t)len),
					 &types[row], out);
	res_nclose(&resolver);
	buf_fini(&reply);
	buf_fini(&text);
	return is_known;
}

void io_dns_release(struct io_dns *dns)
{
	if (--dns->users == 0)
		dns->free(dns);
}

static void finish(struct io_dns *dns)
{
	threads--;
	dns->is_done = true;
	io_dns_release(dns);
}

static void *run(void *arg)
{
	struct io_dns *dns = arg;

	dns->work(dns);
	finish(dns);
	return NULL;
}

void io_dns_start(struct io_dns *dns)
{
	dns->users = 2;
	if (++threads > IO_DNS_THREADS_MAX ||
	    !sys_thread_detach("dns", run, dns))
		finish(dns);
}
