/*
 * The kinds of findings, and sets of them.
 */
#include "server/migration/migrate/compare/finding.h"

#include "base/buf.h"

struct kept_finding {
	struct tree_node node; /* first, so that a node is its finding */
	struct finding finding;
};

static const struct {
	const char *name;
	const char *title;
	const char *cure;
} kinds[] = {
#define X(id, name, title, cure) { name, title, cure },
	FINDING_KINDS(X)
#undef X
};

const char *finding_kind_name(enum finding_kind kind)
{
	return kinds[kind].name;
}

const char *finding_kind_title(enum finding_kind kind)
{
	return kinds[kind].title;
}

const char *finding_cure(const struct finding *finding)
{
	return finding->cure ? finding->cure : kinds[finding->kind].cure;
}

static const struct finding *finding_of(const struct tree_node *node)
{
	return &((const struct kept_finding *)node)->finding;
}

static int compare_findings(const void *left, const void *right)
{
	const struct finding *a = left;
	const struct finding *b = right;
	int order = (int)a->kind - (int)b->kind;

	if (order == 0)
		order = (int)b->severity - (int)a->severity;
	if (order == 0)
		order = slice_cmp(a->folder, b->folder);
	if (order == 0)
		order = slice_cmp(a->user, b->user);
	return order != 0 ? order : slice_cmp(a->text, b->text);
}

static void keep(struct finding_set *findings, struct finding finding)
{
	struct arena *arena = &findings->arena;
	struct kept_finding *kept = ARENA_NEW(arena, struct kept_finding);

	finding.folder = arena_slice(arena, finding.folder);
	finding.user = arena_slice(arena, finding.user);
	finding.text = arena_slice(arena, finding.text);
	if (finding.cure)
		finding.cure = arena_printf(arena, "%s", finding.cure);
	kept->finding = finding;
	(void)tree_insert(&findings->sorted, &kept->node);
}

void finding_set_vadd(struct finding_set *findings, struct finding finding,
		      const char *format, va_list args)
{
	uint64_t *count = &findings->counts[finding.kind][finding.severity];
	struct buf text = { 0 };

	if (tree_empty(&findings->sorted))
		tree_init(&findings->sorted, compare_findings,
			  TREE_KEY(struct kept_finding, node, finding));
	buf_vprintf(&text, format, args);
	finding.text = buf_slice(&text);
	if (!tree_find(&findings->sorted, &finding) &&
	    ++*count <= FINDING_SET_MAX)
		keep(findings, finding);
	buf_fini(&text);
}

void finding_set_add(struct finding_set *findings, struct finding finding,
		     const char *format, ...)
{
	va_list args;

	va_start(args, format);
	finding_set_vadd(findings, finding, format, args);
	va_end(args);
}

static void report_rest(const struct finding_set *findings, struct finding rest,
			pull_finding *visit, void *arg)
{
	uint64_t count = findings->counts[rest.kind][rest.severity];
	struct buf text = { 0 };

	if (!visit || count <= FINDING_SET_MAX)
		return;
	buf_printf(&text, "%llu more findings of the kind %s are not listed",
		   (unsigned long long)(count - FINDING_SET_MAX),
		   finding_kind_name(rest.kind));
	rest.text = buf_slice(&text);
	visit(arg, &rest);
	buf_fini(&text);
}

uint64_t finding_set_report(const struct finding_set *findings,
			    pull_finding *visit, void *arg)
{
	uint64_t errors = 0;

	if (visit) {
		TREE_FOREACH (&findings->sorted, it)
			visit(arg, finding_of(it));
	}
	for (int kind = 0; kind < FINDING_KIND_COUNT; kind++) {
		struct finding rest = { .kind = (enum finding_kind)kind };

		report_rest(findings, rest, visit, arg);
		rest.severity = PULL_LOSS;
		report_rest(findings, rest, visit, arg);
		errors += findings->counts[kind][PULL_LOSS];
	}
	return errors;
}

void finding_set_fini(struct finding_set *findings)
{
	arena_fini(&findings->arena);
	*findings = (struct finding_set){ 0 };
}
