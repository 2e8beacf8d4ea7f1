# The ground floor: everything may include it, it includes nothing of ours.

LIB_BASE = src/base/libbase.a
noinst_LIBRARIES += $(LIB_BASE)
src_base_libbase_a_SOURCES = \
	src/base/arena.c src/base/arena.h \
	src/base/array.h \
	src/base/attr.h \
	src/base/backoff.h \
	src/base/bucket.c src/base/bucket.h \
	src/base/buf.c src/base/buf.h \
	src/base/clock.h \
	src/base/compare.h \
	src/base/digest.c src/base/digest.h \
	src/base/disk.h \
	src/base/disk_advice.h \
	src/base/err.c src/base/err.h \
	src/base/exhaustive.h \
	src/base/fair.c src/base/fair.h \
	src/base/fault.c src/base/fault.h \
	src/base/hash_digest.c src/base/hash_digest.h \
	src/base/histogram.c src/base/histogram.h \
	src/base/list.h \
	src/base/log.c src/base/log.h \
	src/base/log_event.c src/base/log_event.h \
	src/base/mem.c src/base/mem.h \
	src/base/mem_large.c src/base/mem_large.h \
	src/base/pack.c src/base/pack.h \
	src/base/codec/codec.c src/base/codec/codec.h \
	src/base/panic.c src/base/panic.h \
	src/base/random.c src/base/random.h \
	src/base/slice.c src/base/slice.h \
	src/base/multiset.c src/base/multiset.h \
	src/base/slice_set.c src/base/slice_set.h \
	src/base/task.h \
	src/base/read_back_pace.h \
	src/base/time_units.h \
	src/base/timer.c src/base/timer.h src/base/timer_repeat.h \
	src/base/tree.c src/base/tree.h \
	src/base/uid_floor.h \
	src/base/uidset.c src/base/uidset.h \
	src/base/version.h \
	src/base/cipher/cipher.c src/base/cipher/cipher.h \
	src/base/cipher/key_ring.c src/base/cipher/key_ring.h \
	src/base/cipher/sealer.c src/base/cipher/sealer.h \
	src/base/crash/blame.c src/base/crash/blame.h \
	src/base/crash/in_hand.c src/base/crash/in_hand.h \
	src/base/crash/record.c src/base/crash/record.h \
	src/base/feature/feature.c src/base/feature/feature.h \
	src/base/feature/features.def \
	src/base/pools/fixed_pool.c src/base/pools/fixed_pool.h \
	src/base/pools/fixed_pools.def \
	src/base/sandbox/job.h \
	src/base/sandbox/planted.c src/base/sandbox/planted.h \
	src/base/threads/mutex.h \
	src/base/time/calendar.c src/base/time/calendar.h \
	src/base/template/ldap_filter.c src/base/template/ldap_filter.h \
	src/base/template/sql_query.c src/base/template/sql_query.h \
	src/base/template/variables.c src/base/template/variables.h \
	src/base/text/ascii.c src/base/text/ascii.h \
	src/base/text/base64.c src/base/text/base64.h \
	src/base/text/base64_lines.c src/base/text/base64_lines.h \
	src/base/text/command_report.h \
	src/base/text/idn.c src/base/text/idn.h \
	src/base/text/json.c src/base/text/json.h \
	src/base/text/json_split.c src/base/text/json_split.h \
	src/base/text/letter_case.c src/base/text/letter_case.h \
	src/base/text/literal.c src/base/text/literal.h \
	src/base/text/log_fields.c src/base/text/log_fields.h \
	src/base/text/percent.c src/base/text/percent.h \
	src/base/text/printable.c src/base/text/printable.h \
	src/base/text/table.c src/base/text/table.h \
	src/base/text/typed_text.c src/base/text/typed_text.h \
	src/base/text/xml.c src/base/text/xml.h \
	src/base/text/unicode.c src/base/text/unicode.h \
	src/base/text/units.c src/base/text/units.h
