# The one makefile; each folder's local.mk lists what is in it.
#
# A folder of src/ is one static library:
#
#   LIB_IO = src/io/libio.a
#   noinst_LIBRARIES += $(LIB_IO)
#   src_io_libio_a_SOURCES = src/io/loop.c src/io/loop.h ...
#
# and its tests are one program, linked with what the folder may include
# (src/LAYERS) and no more:
#
#   check_PROGRAMS += test/unit/io/unit_io
#   test_unit_io_unit_io_SOURCES = test/unit/io/test_loop.c ...
#   test_unit_io_unit_io_LDADD = $(IO_STACK) $(CRITERION_LIBS)
#
# Sources include no config.h: the compiler is told to read it first, so that a
# file looks the same under any build and none can forget it.

ACLOCAL_AMFLAGS = -I m4
# The tarball has all that git tracks; test/dist compares the two.
EXTRA_DIST = LICENSE README.md ARCHITECTURE.md SECURITY.md CHANGELOG.md \
	.clang-format .clang-tidy \
	src/LAYERS autogen.sh quickstart packages tools/install bench etc \
	test/check.py test/check_selftest test/plan test/runner \
	test/lint test/lint_exempt test/lint_requirements.txt \
	test/lint_selftest ruff.toml biome.jsonc test/dist test/shipped \
	test/skips test/tidy \
	test/tidy_selftest test/tsan.supp test/upgrade test/upgrades \
	test/MUTANTS.md \
	test/corpus test/fuzz test/interop test/limits test/model test/mutants \
	test/scenario share/sample share/calendar CONTRIBUTING.md test/tables \
	test/version Containerfile .dockerignore deploy test/deploy

dist_doc_DATA = etc/murderd.conf

# Automake passes all names in one argument, which Linux limits to 128 KiB.
# So dist-hook copies the sources.
override DISTFILES = $(DIST_COMMON) $(EXTRA_DIST)

# "check" is a target too, so it cannot stand in the list. The folders above are
# copied whole, with what builds and tests have left in them.
dist-hook:
	$(file >dist-sources,$(sort $(DIST_SOURCES)))
	tr ' ' '\n' <dist-sources | tar -C $(srcdir) -cf dist-sources.tar -T -
	tar -C $(distdir) -xf dist-sources.tar
	rm dist-sources dist-sources.tar
	cp $(srcdir)/check $(distdir)/check
	chmod -R u+w $(distdir)
	find $(distdir) \( -name node_modules -o -name __pycache__ -o -name .deps \
		-o -name .dirstamp -o -name '*.o' \) -prune -exec rm -rf {} +
	find $(distdir)/deploy \( -name .env -o -name secret -o -name '*.key' \
		-o -name '*.pem' \) -prune -exec rm -rf {} +

monitoringdir = $(pkgdatadir)/monitoring
dist_monitoring_DATA = share/monitoring/alerts.yml \
	share/monitoring/dashboard.json

fail2bandir = $(sysconfdir)/fail2ban/filter.d
dist_fail2ban_DATA = etc/fail2ban/filter.d/murder.conf

noinst_LIBRARIES =
noinst_PROGRAMS =
sbin_PROGRAMS =
check_PROGRAMS =
fuzz_programs =
EXTRA_PROGRAMS =
CLEANFILES =

AM_CPPFLAGS = -include $(top_builddir)/config.h -iquote $(top_srcdir)/src \
	$(HARDEN_CPPFLAGS) \
	$(LIBRAFT_CFLAGS) $(UV_CFLAGS) $(SSL_CFLAGS) $(CRYPTO_CFLAGS) \
	$(LMDB_CFLAGS) $(GSASL_CFLAGS) $(LIBCONFIG_CFLAGS) $(JANSSON_CFLAGS) \
	$(XXHASH_CFLAGS) $(ZLIB_CFLAGS) $(ZSTD_CFLAGS) \
	$(ARGON2_CFLAGS) $(LDAP_CFLAGS) $(CJOSE_CFLAGS) \
	$(PQ_CFLAGS) $(MARIADB_CFLAGS) $(CURL_CFLAGS) \
	$(GSSAPI_CFLAGS) $(SODIUM_CFLAGS) $(SECCOMP_CFLAGS) \
	$(ICAL_CFLAGS) $(XML_CFLAGS) $(PCRE_CFLAGS) $(SQLITE_CFLAGS) \
	$(HTTP_CFLAGS) $(IDN_CFLAGS) $(LIBCRITERION_CFLAGS)
AM_CFLAGS = -std=gnu11 -pthread -fmacro-prefix-map=$(top_srcdir)/= \
	$(WARN_CFLAGS) $(HARDEN_CFLAGS) $(LTO_FLAGS) $(SANITIZE_FLAGS)
AM_LDFLAGS = -pthread $(HARDEN_LDFLAGS) $(SANITIZE_FLAGS)

# What each folder needs of the outside; the headers are in src/LAYERS.
BASE_LIBS = $(CRYPTO_LIBS) $(SODIUM_LIBS) $(UNISTRING_LIBS) $(IDN_LIBS) \
	$(ICU_LIBS) $(XML_LIBS)
IO_LIBS = $(UV_LIBS) $(SSL_LIBS) $(CRYPTO_LIBS) $(ZLIB_LIBS) $(CURL_LIBS) \
	$(SECCOMP_LIBS) -lresolv
STORE_LIBS = $(LMDB_LIBS) $(ZSTD_LIBS)
MAIL_LIBS = $(LIBARCHIVE_LIBS)
AUTH_LIBS = $(GSASL_LIBS) $(OATH_LIBS) $(QRENCODE_LIBS)
RAFT_LIBS = $(LIBRAFT_LIBS)
NODE_LIBS = $(UV_LIBS) $(JANSSON_LIBS)
SERVER_LIBS = $(UV_LIBS) $(JANSSON_LIBS) $(CRYPT_LIBS) $(ARGON2_LIBS) \
	$(LDAP_LIBS) $(PAM_LIBS) $(CJOSE_LIBS) $(SQLITE_LIBS) \
	$(PQ_LIBS) $(MARIADB_LIBS) $(GSSAPI_LIBS)
FORMATS_LIBS = $(ZLIB_LIBS)
CMD_LIBS = $(LIBCONFIG_LIBS) $(JANSSON_LIBS) $(LIBARCHIVE_LIBS) $(ZLIB_LIBS)

# A folder with all that is below it, in link order.
BASE_STACK = $(LIB_BASE) $(BASE_LIBS)
IO_STACK = $(LIB_IO) $(IO_LIBS) $(BASE_STACK)
STORE_STACK = $(LIB_STORE) $(STORE_LIBS) $(BASE_STACK)
MAIL_STACK = $(LIB_MAIL) $(MAIL_LIBS) $(BASE_STACK)
AUTH_STACK = $(LIB_AUTH) $(AUTH_LIBS) $(BASE_STACK)
LMTP_STACK = $(LIB_LMTP) $(LIB_AUTH) $(AUTH_LIBS) $(MAIL_STACK)
MTA_STACK = $(LIB_MTA) $(AUTH_STACK)
PEER_STACK = $(LIB_PEER) $(BASE_STACK)
HTTP_STACK = $(LIB_HTTP) $(HTTP_LIBS) $(BASE_STACK)
MUPDATE_STACK = $(LIB_MUPDATE) $(AUTH_STACK)
IMAP_STACK = $(LIB_IMAP) $(LIB_AUTH) $(AUTH_LIBS) $(MAIL_STACK)
JMAP_MESSAGE_STACK = $(LIB_JMAP_MESSAGE) $(JANSSON_LIBS) $(MAIL_STACK)
JMAP_STACK = $(LIB_JMAP) $(LIB_JMAP_MESSAGE) $(JANSSON_LIBS) $(LIB_HTTP) \
	$(HTTP_LIBS) $(IMAP_STACK)
FORMATS_STACK = $(LIB_FORMATS) $(FORMATS_LIBS) $(IMAP_STACK)
PROXY_STACK = $(LIB_PROXY) $(IMAP_STACK)
VOBJECT_STACK = $(LIB_VOBJECT) $(ICAL_LIBS) $(MAIL_STACK)
DAV_STACK = $(LIB_DAV) $(LIB_HTTP) $(HTTP_LIBS) $(LIB_AUTH) \
	$(AUTH_LIBS) $(VOBJECT_STACK)
SIEVE_STACK = $(LIB_SIEVE) $(PCRE_LIBS) $(MAIL_STACK)
MANAGESIEVE_STACK = $(LIB_MANAGESIEVE) $(LIB_AUTH) $(AUTH_LIBS) $(SIEVE_STACK)
POP3_STACK = $(LIB_POP3) $(LIB_AUTH) $(AUTH_LIBS) $(MAIL_STACK)
RAFT_STACK = $(LIB_RAFT) $(RAFT_LIBS) $(LIB_STORE) $(STORE_LIBS) $(IO_STACK)
CLUSTER_STACK = $(LIB_CLUSTER) $(RAFT_STACK)
NODE_STACK = $(LIB_NODE) $(NODE_LIBS) $(LIB_PEER) $(LIB_MAIL) $(MAIL_LIBS) \
	$(CLUSTER_STACK)
SERVER_STACK = $(LIB_SERVER) $(SERVER_LIBS) $(LIB_LMTP) \
	$(LIB_JMAP) $(LIB_JMAP_MESSAGE) \
	$(LIB_MUPDATE) $(LIB_DAV) $(LIB_VOBJECT) $(ICAL_LIBS) \
	$(LIB_MANAGESIEVE) $(LIB_SIEVE) $(PCRE_LIBS) $(LIB_POP3) \
	$(LIB_MTA) $(LIB_HTTP) $(HTTP_LIBS) $(PROXY_STACK) $(NODE_STACK)
CMD_STACK = $(LIB_CMD) $(LIB_SETUP) $(LIB_FORMATS) $(CMD_LIBS) $(SERVER_STACK)

# All of it: for the daemon, scenarios and fuzz targets.
MURDER_LIBS = $(LIB_CMD) $(LIB_SETUP) $(LIB_FORMATS) $(LIB_SERVER) $(LIB_NODE) \
	$(LIB_JMAP) $(LIB_JMAP_MESSAGE) $(LIB_DAV) $(LIB_VOBJECT) $(ICAL_LIBS) \
	$(LIB_MANAGESIEVE) $(LIB_SIEVE) $(PCRE_LIBS) $(LIB_POP3) \
	$(LIB_CLUSTER) $(LIB_RAFT) $(LIB_MTA) $(LIB_HTTP) $(HTTP_LIBS) \
	$(LIB_STORE) $(LIB_IO) $(LIB_LMTP) \
	$(LIB_MUPDATE) $(LIB_PEER) \
	$(LIB_PROXY) $(LIB_IMAP) $(LIB_AUTH) $(LIB_MAIL) $(LIB_BASE) \
	$(CMD_LIBS) $(SERVER_LIBS) $(RAFT_LIBS) $(STORE_LIBS) $(IO_LIBS) \
	$(AUTH_LIBS) $(MAIL_LIBS) $(BASE_LIBS)

include $(srcdir)/src/base/local.mk
include $(srcdir)/src/io/local.mk
include $(srcdir)/src/store/local.mk
include $(srcdir)/src/mail/local.mk
include $(srcdir)/src/auth/local.mk
include $(srcdir)/src/lmtp/local.mk
include $(srcdir)/src/mta/local.mk
include $(srcdir)/src/peer/local.mk
include $(srcdir)/src/http/local.mk
include $(srcdir)/src/vobject/local.mk
include $(srcdir)/src/dav/local.mk
include $(srcdir)/src/sieve/local.mk
include $(srcdir)/src/managesieve/local.mk
include $(srcdir)/src/pop3/local.mk
include $(srcdir)/src/imap/local.mk
include $(srcdir)/src/jmap/local.mk
include $(srcdir)/src/jmap/message/local.mk
include $(srcdir)/src/mupdate/local.mk
include $(srcdir)/src/proxy/local.mk
include $(srcdir)/src/formats/local.mk
include $(srcdir)/src/setup/local.mk
include $(srcdir)/src/raft/local.mk
include $(srcdir)/src/cluster/local.mk
include $(srcdir)/src/node/local.mk
include $(srcdir)/src/server/local.mk
include $(srcdir)/src/cmd/local.mk
include $(srcdir)/src/backup/local.mk
include $(srcdir)/src/upgrade/local.mk
include $(srcdir)/man/local.mk
include $(srcdir)/docs/local.mk
include $(srcdir)/debian/local.mk
include $(srcdir)/tools/local.mk

include $(srcdir)/test/support/local.mk

if HAVE_CRITERION
if ENABLE_TSAN
check_LIBRARIES = test/unit/libplain.a
test_unit_libplain_a_SOURCES = test/unit/plain_main.c
PLAIN_MAIN = test/unit/libplain.a
endif
CRITERION_LIBS = $(PLAIN_MAIN) $(LIBCRITERION_LIBS)

include $(srcdir)/test/unit/base/local.mk
include $(srcdir)/test/unit/io/local.mk
include $(srcdir)/test/unit/store/local.mk
include $(srcdir)/test/unit/mail/local.mk
include $(srcdir)/test/unit/auth/local.mk
include $(srcdir)/test/unit/lmtp/local.mk
include $(srcdir)/test/unit/mta/local.mk
include $(srcdir)/test/unit/peer/local.mk
include $(srcdir)/test/unit/http/local.mk
include $(srcdir)/test/unit/vobject/local.mk
include $(srcdir)/test/unit/dav/local.mk
include $(srcdir)/test/unit/sieve/local.mk
include $(srcdir)/test/unit/managesieve/local.mk
include $(srcdir)/test/unit/pop3/local.mk
include $(srcdir)/test/unit/imap/local.mk
include $(srcdir)/test/unit/jmap/local.mk
include $(srcdir)/test/unit/jmap/message/local.mk
include $(srcdir)/test/unit/jmap/push/local.mk
include $(srcdir)/test/unit/mupdate/local.mk
include $(srcdir)/test/unit/proxy/local.mk
include $(srcdir)/test/unit/formats/local.mk
include $(srcdir)/test/unit/raft/local.mk
include $(srcdir)/test/unit/cluster/local.mk
include $(srcdir)/test/unit/node/local.mk
include $(srcdir)/test/unit/server/local.mk
include $(srcdir)/test/unit/migration/local.mk
include $(srcdir)/test/unit/cmd/local.mk
else
check-local:
	@echo "make check: criterion was not found; on Debian:" >&2
	@echo "    apt-get install libcriterion-dev" >&2
	@echo "and run configure again" >&2
	@false
endif
TESTS = $(check_PROGRAMS)

include $(srcdir)/test/shim/local.mk
include $(srcdir)/test/sim/local.mk
include $(srcdir)/test/slow.mk
include $(srcdir)/jepsen/local.mk

# For ./check, which runs the programs by itself.
.PHONY: unit-programs fuzz-programs list-unit list-fuzz
unit-programs: $(check_PROGRAMS) $(SHIM)
fuzz-programs: $(fuzz_programs)
list-unit:
	@echo $(check_PROGRAMS)
list-fuzz:
	@echo $(fuzz_programs)

# Built when it is run (test/corpus/run).
if HAVE_GMIME
include $(srcdir)/test/corpus/local.mk
endif

include $(srcdir)/test/fuzz/local.mk
EXTRA_PROGRAMS += $(fuzz_programs)
