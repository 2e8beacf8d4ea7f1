/*
 * murderctl certificate: reads the files of `install`, and prints results.
 */
#include <stdio.h>

#include "base/digest.h"
#include "base/mem.h"
#include "base/text/base64.h"
#include "cmd/ctl_command.h"
#include "io/clock.h"
#include "io/text_file.h"

/* Two of them fit into a request, as base64. */
#define PEM_FILE_MAX (256 * 1024)

static const char nodes[] =
	"{each nodes}{name} "
	"{if state=serving}serves it"
	"{elif state=own_files}serves its own tls.certificate"
	"{elif state=self_signed}serves its self-signed certificate"
	"{elif state=missing}LACKS IT; see `murderctl status`"
	"{elif state=not_deleted}HAS NOT DELETED THE OLD ONE; see its log"
	"{elif state=unreachable}does not answer, and follows when it returns"
	"{elif state=witness}is a witness, and never gets the key"
	"{else}{state}{end}\n"
	"{if state=own_files has:expires_ms}  expires  {time:expires_ms}\n{end}"
	"{if has:problem}  PROBLEM  {problem}\n{end}"
	"{if has:warning}  warning  {warning}\n{end}"
	"{end}";

static void print_acme(const json_t *acme)
{
	if (field_is(acme, "state", "off"))
		puts("renewal  off: this is a test copy, or outbound "
		     "connections are off");
	else if (field_is(acme, "state", "ordering"))
		ctl_show(acme, "renewal  {node} is ordering\n");
	else if (field_number(acme, "next_order_ms") <=
		 clock_wall_ms(io_clock()))
		puts("renewal  due now");
	else
		ctl_show(acme, "renewal  {time:next_order_ms}\n");
	ctl_show(acme, "{if has:problem}failure  {problem}\n{end}");
}

void ctl_print_certificate(const json_t *result)
{
	ctl_show(result, "{with certificate}"
			 "names    {list:names}\n"
			 "issuer   {issuer}\n"
			 "expires  {time:expires_ms}\n"
			 "SHA-256  {sha256}\n"
			 "{else}the cluster has no certificate\n{end}");
	if (json_object_get(result, "acme"))
		print_acme(json_object_get(result, "acme"));
	ctl_show(result, nodes);
}

/* False: the reason was printed. */
static bool add_file(json_t *args, const char *key, const char *path)
{
	struct buf bytes = { 0 }, text = { 0 };
	struct text_fault fault = text_file_read(path, PEM_FILE_MAX, &bytes);

	if (fault.errnum) {
		(void)tell("cannot read %s: %s", path, fault.why);
	} else {
		base64_encode(buf_slice(&bytes), &text);
		field_set(args, key, buf_cstr(&text));
	}
	secret_fini(&bytes);
	secret_fini(&text);
	return !fault.errnum;
}

enum ctl_status ctl_run_certificate_install(struct ctl *ctl,
					    const struct ctl_invocation *line)
{
	json_t *args = FIELDS("chain_file", slice_str(line->args[0]),
			      "key_file", slice_str(line->args[1]));

	if (!add_file(args, "chain", line->args[0]) ||
	    !add_file(args, "key", line->args[1])) {
		json_decref(args);
		return CTL_NOT_DONE;
	}
	return ctl_send(ctl, line->command, args);
}
