/*
 * The parts of SORT and THREAD (src/imap/sort/), and previews.
 */
#include <criterion/criterion.h>

#include "base/panic.h"
#include "base/random.h"
#include "imap/sort/fields.h"
#include "imap/sort/forest.h"
#include "../../support/sort_give.h"
#include "imap/sort/merge.h"
#include "mail/preview.h"
#include "../../support/drivers.h"

static void check_subject(const char *subject, const char *base, bool is_reply)
{
	struct buf text = { 0 };
	struct slice got;
	bool reply;

	buf_add_str(&text, subject);
	got = sort_base_subject(&text, &reply);
	cr_expect(slice_eq(got, slice_str(base)), "%s: %.*s", subject,
		  SLICE_FMT(got));
	cr_expect_eq(reply, is_reply, "%s", subject);
	buf_fini(&text);
}

Test(sort, base_subject)
{
	check_subject("", "", false);
	check_subject(" a \t b  ", "a b", false);
	check_subject("Re: a", "a", true);
	check_subject("re :RE[2]: Fw: fwd [x] : a", "a", true);
	check_subject("[list] Re: [list] a", "a", true);
	check_subject("[list] a", "a", false);
	check_subject("[one] [two]", "[two]", false);
	check_subject("Re: [only]", "[only]", true);
	check_subject("[a[b] c", "[a[b] c", false);
	check_subject("a (fwd) (FWD) ", "a", true);
	check_subject("[Fwd: Re: a (fwd)]", "a", true);
	check_subject("[fwd: [fwd: a]]", "a", true);
	check_subject("[fwd: a] b", "b", false);
	check_subject("Re:", "", true);
	check_subject("Reply: a", "Reply: a", false);
	check_subject("a Re: b", "a Re: b", false);
}

static void check_ids(const char *field, const char *ids)
{
	struct slice rest = slice_str(field);
	struct buf all = { 0 };
	struct buf id = { 0 };

	while (sort_next_message_id(&rest, &id))
		buf_printf(&all, "%s;", buf_cstr(&id));
	cr_expect_str_eq(buf_cstr(&all), ids, "%s: %s", field, buf_cstr(&all));
	buf_fini(&all);
	buf_fini(&id);
}

Test(sort, message_ids)
{
	check_ids("<\"01KF8JCEOCBS0045PS\"@xxx.yyy.com>",
		  "01KF8JCEOCBS0045PS@xxx.yyy.com;");
	check_ids("<a@b><c@d>, text\r\n <e@[10.0.0.1]>",
		  "a@b;c@d;e@[10.0.0.1];");
	check_ids("< a (comment) @\r\n b >", "a@b;");
	check_ids("<no-at> a@b <cut@ <c@d> <open@", "c@d;");
	check_ids("<\"a@b>", "\"a@b;");
	check_ids("", "");
}

Test(sort, merge_is_stable_with_any_budget)
{
	struct random_seeded seeded;

	random_seeded_init(&seeded, 1);
	for (uint32_t count = 0; count < 300; count++) {
		struct merge merge;
		uint64_t sum = 0;

		merge_init(&merge, count);
		for (uint32_t i = 0; i < count; i++)
			merge.items[i] = (struct merge_item){
				random_range(&seeded.random, 0, 20), i
			};
		merge_begin(&merge);
		while (!merge_run(&merge, 1 + count % 7))
			continue;
		for (uint32_t i = 1; i < count; i++) {
			const struct merge_item *b = &merge.items[i];

			cr_assert(b[-1].key < b->key ||
				  (b[-1].key == b->key &&
				   b[-1].value < b->value));
		}
		for (uint32_t i = 0; i < count; i++)
			sum += merge.items[i].value;
		cr_assert_eq(2 * sum + count, (uint64_t)count * count);
		merge_fini(&merge);
	}
}

Test(sort, forest_agrees_with_walking_up)
{
	enum {
		NODES = 40
	};
	struct forest_node nodes[NODES + 1] = { 0 };
	uint32_t parents[NODES + 1] = { 0 };
	struct random_seeded seeded;

	random_seeded_init(&seeded, 2);
	for (unsigned i = 0; i < 50000; i++) {
		uint32_t a = (uint32_t)random_range(&seeded.random, 1, NODES);
		uint32_t b = (uint32_t)random_range(&seeded.random, 1, NODES);
		uint32_t top = a;

		while (parents[top])
			top = parents[top];
		if (i % 8 == 0) {
			forest_cut(nodes, b);
			parents[b] = 0;
		} else {
			forest_link(nodes, a, b);
			parents[b] = parents[b] || top == b ? parents[b] : a;
		}
		cr_assert_eq(nodes[b].parent, parents[b]);
	}
}

/* ---- jobs ---- */

struct mail {
	void (*write)(uint32_t uid, struct buf *out);
	uint32_t uid;
	unsigned rows; /* that were asked for */
};

static enum err read_mail(void *arg, size_t len unused_arg, struct buf *out)
{
	const struct mail *mail = arg;

	mail->write(mail->uid, out);
	return ERR_NONE;
}

static struct sort_result run(struct sort_keys *keys, struct sort_order order,
			      uint32_t count, struct mail *mail,
			      struct arena *arena)
{
	struct sort_row row = { .size = 1, .read = read_mail, .arg = mail };
	struct uidset uids = { 0 };
	struct sort_result result;
	struct sort_job *job;
	enum sort_state state;

	uidset_add(&uids, 1, count);
	job = sort_job_new(keys, &order, &uids);
	while ((state = sort_job_step(job)) != SORT_DONE) {
		MUST(state != SORT_TOO_LARGE);
		if (state != SORT_NEEDS_ROW)
			continue;
		mail->uid = sort_job_wanted(job);
		mail->rows++;
		sort_give_wanted(job, &row);
	}
	result = sort_job_result(job, arena);
	sort_job_free(&job);
	uidset_fini(&uids);
	return result;
}

#define CHAIN 60000

/* A chain, and then messages that each try to close it into a loop. */
static void write_chain(uint32_t uid, struct buf *out)
{
	if (uid <= CHAIN)
		buf_printf(out, "Message-ID: <%u@x>\r\nReferences: <%u@x>\r\n",
			   uid, uid - 1);
	else
		buf_printf(out, "References: <%u@x> <0@x> <%u@x>\r\n", CHAIN,
			   CHAIN);
}

static void thread_chain(enum sort_method method)
{
	struct sort_keys *keys = sort_keys_new(&(struct sort_secret){ 0 });
	struct mail mail = { .write = write_chain };
	struct arena arena = { 0 };
	struct sort_result result =
		run(keys, (struct sort_order){ .method = method }, 2 * CHAIN,
		    &mail, &arena);

	cr_assert_eq(result.count, 2 * CHAIN);
	for (uint32_t i = 0; i < 2 * CHAIN; i++) {
		MUST(result.uids[i] == i + 1);
		MUST(result.nesting[i].opens == (i == 0 || i >= CHAIN));
	}
	cr_assert(result.nesting[2 * CHAIN - 1].closes == 2);
	arena_fini(&arena);
	sort_keys_free(&keys);
}

Test(sort, a_long_chain_needs_no_stack)
{
	thread_chain(SORT_REFERENCES);
	thread_chain(SORT_REFS);
}

static void write_falling(uint32_t uid, struct buf *out)
{
	buf_printf(out, "Subject: the same start %u\r\n", 9000 - uid);
}

Test(sort, a_table_is_extended_by_new_messages_only)
{
	struct sort_keys *keys = sort_keys_new(&(struct sort_secret){ 0 });
	struct sort_order order = { .method = SORT_BY_KEYS };
	struct mail mail = { .write = write_falling };
	struct arena arena = { 0 };

	sort_order_add(&order, SORT_SUBJECT, false);
	for (uint32_t count = 2500; count < 8000; count += 1700) {
		struct sort_result result =
			run(keys, order, count, &mail, &arena);

		cr_assert_eq(mail.rows, count);
		for (uint32_t i = 0; i < count; i++)
			MUST(result.uids[i] == count - i);
	}
	arena_fini(&arena);
	sort_keys_free(&keys);
}

/* ---- previews ---- */

static void check_preview(const char *message, const char *preview)
{
	struct arena arena = { 0 };
	const struct mime_part *root = mime_parse(slice_str(message), &arena);
	const struct mime_part *part = mail_preview_part(root);
	struct mail_range range = mail_preview_range(root);
	struct buf out = { 0 };

	if (part)
		mail_preview(
			part,
			slice_of(message + range.offset, (size_t)range.len),
			&out);
	cr_expect_str_eq(buf_cstr(&out), preview, "%s", buf_cstr(&out));
	buf_fini(&out);
	arena_fini(&arena);
}

#define HTML "Content-Type: text/html\r\n\r\n"

Test(preview, text)
{
	check_preview("\r\n> old\r\n\r\n new\t\x01text \r\n", "new text");
	check_preview("\r\n> only\r\n", "> only");
	check_preview("Content-Type: text/plain; charset=iso-8859-1\r\n"
		      "Content-Transfer-Encoding: quoted-printable\r\n\r\n"
		      "Gr=FC=\r\n=DFe",
		      "Grüße");
	check_preview("Content-Type: text/plain; charset=x\r\n\r\na\xff", "a�");
	check_preview("Content-Type: image/png\r\n\r\nxyz", "");
	check_preview("Content-Type: multipart/mixed; boundary=b\r\n\r\n"
		      "--b\r\nContent-Disposition: attachment\r\n\r\nno\r\n"
		      "--b\r\n\r\nyes\r\n--b--\r\n",
		      "yes");
}

Test(preview, html)
{
	check_preview(HTML "<head><title>t</title><STYLE>a>b{}</b></style>"
			   "</head><!-- <p> --><p title='a>b'>o<b>n</b>e</p>"
			   "<blockquote>old</blockquote>two<br>1 < 2",
		      "one two 1 < 2");
	check_preview(HTML
		      "&lt;&#65;&#x42;&auml;&yuml;&nbsp;&zwnj;&x; &#xd800;&",
		      "<ABäÿ &x; �&");
	check_preview(HTML "<style>never closed", "");
}

Test(preview, is_cut_at_200_characters)
{
	struct buf message = { 0 };
	struct buf preview = { 0 };

	buf_add_str(&message,
		    "Content-Type: text/plain; charset=utf-8\r\n\r\n");
	for (unsigned i = 0; i < 300; i++) {
		buf_add_str(&message, "é");
		buf_add_str(&preview, i < 200 ? "é" : "");
	}
	check_preview(buf_cstr(&message), buf_cstr(&preview));
	buf_fini(&message);
	buf_fini(&preview);
}
