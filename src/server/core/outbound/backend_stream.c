/*
 * A stream reports its failure as an error and a short text of libuv or
 * OpenSSL. The texts that an administrator can act on get a hint here.
 */
#include "server/core/outbound/backend_stream.h"

#include "base/digest.h"
#include "base/mem.h"
#include "io/tls/tls_ca.h"
#include "server/core/outbound/cutoff.h"

struct slice backend_address(const struct directory_backend *backend,
			     enum backend_protocol protocol)
{
	struct slice address =
		protocol == BACKEND_POP3 ? backend->pop3 : backend->sieve;

	if (protocol == BACKEND_IMAP)
		return backend->imap;
	if (protocol == BACKEND_LMTP || protocol == BACKEND_SMTP)
		return backend->lmtp;
	return slice_eq(address, SLICE_LIT(DIRECTORY_BACKEND_NONE)) ? SLICE_NONE
								    : address;
}

enum directory_backend_tls backend_tls(const struct directory_backend *backend,
				       enum backend_protocol protocol)
{
	if (protocol == BACKEND_LMTP || protocol == BACKEND_SMTP)
		return backend->lmtp_tls;
	if (protocol == BACKEND_POP3 &&
	    slice_has_suffix(backend->pop3, SLICE_LIT(":995")))
		return DIRECTORY_BACKEND_TLS_IMPLICIT;
	if (protocol == BACKEND_IMAP ||
	    backend->tls == DIRECTORY_BACKEND_TLS_NONE)
		return backend->tls;
	return DIRECTORY_BACKEND_TLS_STARTTLS;
}

void backend_stream_open(struct backend_stream *link, struct io_loop *loop,
			 const struct directory_backend *backend,
			 enum backend_protocol protocol,
			 const struct io_stream_ops *ops, void *owner)
{
	const struct io_tls_peer peer = { .name = link->place.host };
	bool valid;

	*link = (struct backend_stream){
		.protocol = protocol,
		.mode = backend_tls(backend, protocol),
	};
	buf_add_slice(&link->address, backend_address(backend, protocol));
	valid = !io_place_parse(buf_slice(&link->address), &link->place);
	if (!valid) /* a socket that cannot exist, so that `closed` follows */
		link->place = (struct io_place){ .local = true, .host = "/" };
	if (link->mode != DIRECTORY_BACKEND_TLS_NONE)
		link->tls = io_tls_client_trusting(backend->ca);
	link->stream = cutoff_connect(
		loop, &link->place,
		link->mode == DIRECTORY_BACKEND_TLS_IMPLICIT ? link->tls : NULL,
		&peer, ops, owner, &link->barred);
}

void backend_stream_fini(struct backend_stream *link)
{
	io_tls_unref(&link->tls);
	buf_fini(&link->address);
}

void backend_stream_starttls(struct backend_stream *link)
{
	const struct io_tls_peer peer = { .name = link->place.host };

	if (io_stream_queued(link->stream) > 0)
		io_stream_abort(link->stream, ERR_SYNTAX);
	else
		io_stream_starttls_client(link->stream, link->tls, &peer);
}

void backend_stream_send(struct backend_stream *link, struct buf *out)
{
	if (out->len == 0)
		return;
	io_stream_write(link->stream, buf_slice(out));
	secret_wipe(out->data, out->len);
	buf_clear(out);
}

/* ---- failures ---- */

static const char *tls_option(const struct backend_stream *link)
{
	if (link->protocol == BACKEND_SMTP)
		return "smtp.tls";
	return link->protocol == BACKEND_LMTP ? "--lmtp-tls" : "--tls";
}

static void explain_tls(const struct backend_stream *link, const char *why,
			struct buf *out)
{
	buf_printf(out, "TLS with %.*s failed: %s",
		   SLICE_FMT(buf_slice(&link->address)), why);
	if (strstr(why, "mismatch"))
		buf_printf(out,
			   "; the certificate is not for the name \"%s\", so "
			   "use a name that it has in the address",
			   link->place.host);
	else if (strstr(why, "issuer") || strstr(why, "signed") ||
		 strstr(why, "signature"))
		buf_printf(out,
			   "; the certificate is not from a trusted CA, "
			   "so give its CA with %s",
			   link->protocol == BACKEND_SMTP ? "smtp.ca" : "--ca");
	else if (strstr(why, "wrong version") && !link->heard)
		buf_printf(out,
			   "; the port does not start with TLS, so try %s "
			   "starttls",
			   tls_option(link));
}

void backend_stream_explain(const struct backend_stream *link, enum err err,
			    struct buf *out)
{
	struct slice address = buf_slice(&link->address);
	const char *why = io_stream_why(link->stream);

	if (link->barred) {
		buf_add_str(out, CUTOFF_TEXT);
		return;
	}
	if (err == ERR_UNAVAILABLE && io_stream_was_unresolved(link->stream))
		buf_printf(out, "cannot resolve the host name \"%s\": %s",
			   link->place.host, why);
	else if (err == ERR_UNAVAILABLE)
		buf_printf(out, "cannot connect to %.*s: %s",
			   SLICE_FMT(address), why);
	else if (err == ERR_DENIED)
		explain_tls(link, why, out);
	else if (err == ERR_TIMEOUT)
		buf_printf(out, "%.*s does not answer", SLICE_FMT(address));
	else if (err == ERR_NONE)
		buf_printf(out, "%.*s closed the connection",
			   SLICE_FMT(address));
	else
		buf_printf(out, "the connection to %.*s failed: %s",
			   SLICE_FMT(address), why);
	if (err != ERR_UNAVAILABLE && !link->heard &&
	    link->protocol <= BACKEND_LMTP &&
	    link->mode != DIRECTORY_BACKEND_TLS_IMPLICIT)
		buf_printf(out,
			   " (no greeting; if the port starts with TLS, use %s "
			   "implicit)",
			   tls_option(link));
}
