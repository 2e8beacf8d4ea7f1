/*
 * Whether the DNS has a record that means what a mail site needs. Pure: the
 * caller answers its questions.
 */
#ifndef SERVER_AUTOCONFIG_DNS_JUDGE_H
#define SERVER_AUTOCONFIG_DNS_JUDGE_H

#include "base/arena.h"
#include "base/buf.h"

enum dns_kind {
	DNS_MX,    /* the value is a host */
	DNS_SRV,   /* "PORT HOST" */
	DNS_CNAME, /* a host */
	DNS_SPF,   /* none */
	DNS_DMARC, /* none */
	DNS_DKIM,  /* the public key in base64 */
};

struct dns_question {
	enum dns_kind kind;
	struct slice name;
	struct slice value;
	struct slice mx_hosts; /* all of the site's, separated by spaces */
	/* As io_dns_ask. */
	bool (*ask)(void *arg, struct slice name, const char *type,
		    struct buf *out);
	void *arg;
};

/* Static texts. */
struct dns_verdict {
	const char *state;   /* "ok", "missing", "wrong" or "unknown" */
	const char *problem; /* NULL: it is ok */
};

#define DNS_NO_ANSWER ((struct dns_verdict){ "unknown", "DNS gives no answer" })

/* "unknown" if any answer that it needs is. */
struct dns_verdict dns_judge(const struct dns_question *question);

#endif
