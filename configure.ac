AC_PREREQ([2.71])
AC_INIT([murder], [0.27.0])
AC_CONFIG_SRCDIR([src/LAYERS])
AC_CONFIG_AUX_DIR([build-aux])
AC_CONFIG_MACRO_DIRS([m4])
AC_CONFIG_HEADERS([config.h])
AM_INIT_AUTOMAKE([1.16 foreign subdir-objects nostdinc no-dist-gzip dist-xz
	tar-ustar -Wall -Wno-portability])
AM_SILENT_RULES([yes])
m4_pattern_forbid([^MURDER_])

MURDER_ENABLE([werror], [warnings are errors (for developers and CI)])
MURDER_ENABLE([asan], [AddressSanitizer and UndefinedBehaviorSanitizer])
MURDER_ENABLE([tsan], [ThreadSanitizer])
MURDER_ENABLE([fuzz], [fuzz targets; needs clang])
MURDER_ENABLE([faults], [crash points, mutants, probes; never in production])
MURDER_ENABLE([analyzer], [gcc -fanalyzer: slow])
AC_ARG_ENABLE([lto], [AS_HELP_STRING([--disable-lto],
	[no link-time optimisation: slower programs, faster rebuilds])])

AS_CASE([$enable_asan$enable_tsan$enable_fuzz],
	[*yes*yes*], [AC_MSG_ERROR(
		[--enable-asan, --enable-tsan, --enable-fuzz: one at a time])])

# automake's own command starts three processes for each dependency file that is
# missing, which takes half of configure's time. This one runs before it.
AC_CONFIG_COMMANDS([empty-depfiles], [
	murder_depfiles=`sed -n -e 's|$(DEPDIR)|.deps|' \
		-e 's|^include \(.*\) @%:@ am--include-marker$|\1|p' Makefile`
	echo "$murder_depfiles" | sed 's|/@<:@^/@:>@*$||' | sort -u | xargs -r mkdir -p
	for murder_file in $murder_depfiles; do
		test -e "$murder_file" || : >"$murder_file"
	done])

# The tools

AC_PROG_CC
AC_USE_SYSTEM_EXTENSIONS
AM_PROG_AR
AC_PROG_RANLIB
AC_SUBST([ARFLAGS], [cr])
AC_SYS_LARGEFILE
PKG_PROG_PKG_CONFIG
AC_PATH_PROG([SCDOC], [scdoc])
AM_CONDITIONAL([HAVE_SCDOC], [test "x$SCDOC" != x])
AM_COND_IF([HAVE_SCDOC], [],
	[AC_MSG_WARN([no man pages: scdoc was not found])])

AC_CHECK_DECL([__clang__], [murder_compiler=clang], [murder_compiler=gcc], [[]])
AM_CONDITIONAL([COMPILER_GCC], [test "$murder_compiler" = gcc])

# The libraries

murder_missing=
murder_packages=
AS_IF([test "x$PKG_CONFIG" = x], [MURDER_MISSING([pkg-config], [pkg-config])])
MURDER_PKG([LIBRAFT], [raft >= 0.15], [libraft-dev])
MURDER_PKG([UV], [libuv >= 1.44], [libuv1-dev])
MURDER_PKG([CRYPTO], [libcrypto >= 3.0], [libssl-dev])
MURDER_PKG([SSL], [libssl >= 3.0], [libssl-dev])
MURDER_PKG([LMDB], [lmdb >= 0.9.24], [liblmdb-dev])
MURDER_PKG([GSASL], [libgsasl >= 2.2], [libgsasl-dev])
MURDER_PKG([OATH], [liboath >= 2.6], [liboath-dev])
MURDER_PKG([QRENCODE], [libqrencode >= 4.0], [libqrencode-dev])
MURDER_PKG([IDN], [libidn >= 1.33], [libidn-dev])
MURDER_PKG([LIBCONFIG], [libconfig >= 1.5], [libconfig-dev])
MURDER_PKG([JANSSON], [jansson >= 2.14], [libjansson-dev])
MURDER_PKG([LIBARCHIVE], [libarchive >= 3.6], [libarchive-dev])
MURDER_PKG([XXHASH], [libxxhash >= 0.8], [libxxhash-dev])
MURDER_PKG([ZLIB], [zlib >= 1.2], [zlib1g-dev])
MURDER_PKG([ZSTD], [libzstd >= 1.5], [libzstd-dev])
MURDER_PKG([ARGON2], [libargon2], [libargon2-dev])
MURDER_PKG([LDAP], [ldap >= 2.5], [libldap-dev])
# pam.pc of Debian 13 requires audit.pc, which its package does not depend on.
MURDER_LIB([PAM], [security/pam_appl.h], [pam], [pam_start_confdir],
	[libpam0g-dev])
MURDER_PKG([PQ], [libpq >= 14], [libpq-dev])
MURDER_PKG([MARIADB], [libmariadb], [libmariadb-dev])
MURDER_PKG([CURL], [libcurl >= 7.87], [libcurl4-openssl-dev])
MURDER_PKG([GSSAPI], [krb5-gssapi krb5], [libkrb5-dev])
MURDER_PKG([SODIUM], [libsodium], [libsodium-dev])
MURDER_PKG([SECCOMP], [libseccomp >= 2.5], [libseccomp-dev])
MURDER_PKG([CJOSE], [cjose >= 0.6], [libcjose-dev])
MURDER_PKG([ICAL], [libical >= 3.0], [libical-dev])
MURDER_PKG([XML], [libxml-2.0 >= 2.9], [libxml2-dev])
MURDER_PKG([PCRE], [libpcre2-8 >= 10.30], [libpcre2-dev])
MURDER_PKG([SQLITE], [sqlite3 >= 3.34], [libsqlite3-dev])
MURDER_LIB([UNISTRING], [uninorm.h], [unistring], [u8_normalize],
	[libunistring-dev])
MURDER_PKG([ICU], [icu-uc], [libicu-dev])
MURDER_LIB([CRYPT], [crypt.h], [crypt], [crypt_rn], [libcrypt-dev])
murder_llhttp=no
AC_CHECK_HEADER([llhttp.h],
	[AC_CHECK_LIB([llhttp], [llhttp_execute], [murder_llhttp=yes])])
AS_IF([test "$murder_llhttp" = yes],
	[HTTP_CFLAGS=-DHTTP_USE_LLHTTP HTTP_LIBS=-lllhttp],
	[MURDER_LIB([HTTP], [http_parser.h], [http_parser],
		[http_parser_execute], [libhttp-parser-dev])])
AC_SUBST([HTTP_CFLAGS])
MURDER_REPORT_MISSING

# Tests only: without it everything is built, and `make check` says what to do.
PKG_CHECK_MODULES([LIBCRITERION], [criterion >= 2.4], [murder_criterion=yes],
	[murder_criterion=no])
AM_CONDITIONAL([HAVE_CRITERION], [test "x$murder_criterion" = xyes])
PKG_CHECK_MODULES([GMIME], [gmime-3.0 >= 3.2], [murder_gmime=yes],
	[murder_gmime=no])
AM_CONDITIONAL([HAVE_GMIME], [test "x$murder_gmime" = xyes])

# libraft 0.15 (canonical) has the first, 0.22 (cowsql) the second: ask for the
# members, never for the version.
murder_save_CPPFLAGS=$CPPFLAGS
CPPFLAGS="$CPPFLAGS $LIBRAFT_CFLAGS"
AC_CHECK_MEMBERS([struct raft_io.async_work,
	struct raft_append_entries_result.features], [], [],
	[[#include <raft.h>]])
CPPFLAGS=$murder_save_CPPFLAGS

# Warnings

MURDER_FLAGS([WARN_CFLAGS], [-Wall -Wextra -Wpedantic -Wshadow -Wconversion
	-Wstrict-prototypes -Wmissing-prototypes -Wcast-align
	-Wold-style-definition -Wcast-qual -Wwrite-strings -Wformat=2
	-Wswitch-enum -Wimplicit-fallthrough -Wundef -Wvla -Wpointer-arith
	-Wdouble-promotion -Wredundant-decls])
AS_CASE([$murder_compiler],
	[gcc], [MURDER_FLAGS([WARN_CFLAGS],
		[-Wlogical-op -Wduplicated-cond -Wduplicated-branches])],
	[clang], [MURDER_FLAGS([WARN_CFLAGS],
		[-Wcomma -Wassign-enum -Wunreachable-code])])
# gcc 12 loses what container_of gives and calls it uninitialized.
AS_IF([test "$enable_analyzer" = yes],
	[MURDER_FLAGS([WARN_CFLAGS],
		[-fanalyzer -Wno-analyzer-use-of-uninitialized-value])])
# gcc's manual: false alarms with sanitizers, which turn the code around.
AS_IF([test "$enable_asan$enable_tsan" != nono],
	[MURDER_FLAGS([WARN_CFLAGS], [-Wno-maybe-uninitialized])])
AS_IF([test "$enable_werror" = yes],
	[WARN_CFLAGS="$WARN_CFLAGS -Werror"])

# Hardening for releases; the sanitizers bring their own and bite these.

AS_CASE([$enable_asan$enable_tsan$enable_fuzz],
	[nonono], [
		MURDER_FLAGS([HARDEN_CFLAGS], [-fstack-protector-strong -fPIE])
		MURDER_FLAGS([HARDEN_CFLAGS], [-fstack-clash-protection])
		MURDER_FLAGS([HARDEN_CFLAGS],
			[-fcf-protection=full -mbranch-protection=standard])
		MURDER_FLAGS([HARDEN_LDFLAGS],
			[-pie -Wl,-z,relro -Wl,-z,now])
		AS_CASE([" $CFLAGS"], [*\ -O0*], [],
			[HARDEN_CPPFLAGS="-U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=3"])],
	[
		MURDER_FLAGS([HARDEN_CFLAGS], [-fno-omit-frame-pointer])
		# ASan and UBSan add 600,000 relocations to each start of a PIE.
		AS_IF([test "$enable_asan" = yes],
			[MURDER_FLAGS([HARDEN_LDFLAGS], [-no-pie])])
		# What is not set holds nonsense, the same in each run. (gcc 12
		# spoils compound literals by it.)
		AS_IF([test "$murder_compiler" = clang], [
			MURDER_FLAGS([HARDEN_CFLAGS],
				[-ftrivial-auto-var-init=pattern])])])
AC_SUBST([HARDEN_CPPFLAGS])
AC_SUBST([HARDEN_LDFLAGS])

# Link-time optimisation, by default unless an option is one for developers.
# Strict aliasing is off, because it would now reach across files.

AS_IF([test "x$enable_lto" = x], [
	AS_CASE(["$enable_werror$enable_asan$enable_tsan$enable_fuzz$enable_faults$enable_analyzer $CFLAGS"],
		[*yes* | *\ -O0*], [enable_lto=no], [enable_lto=yes])])
AS_IF([test "$enable_lto" = yes],
	[MURDER_LTO([-flto=auto -fno-strict-aliasing -fno-plt])
	AC_DEFINE([ENABLE_LTO], [1],
		[Unused, but make rebuilds all when this option changes.])])

# Sanitizers

murder_address="-fsanitize=address -fsanitize=undefined
	-fno-sanitize-recover=undefined"
AS_IF([test "$enable_asan" = yes],
	[SANITIZE_FLAGS=$murder_address])
AS_IF([test "$enable_tsan" = yes],
	[SANITIZE_FLAGS=-fsanitize=thread])
AS_IF([test "$enable_fuzz" = yes],
	[AS_IF([test "$murder_compiler" != clang],
		[AC_MSG_ERROR([--enable-fuzz needs clang: configure CC=clang])])
	SANITIZE_FLAGS="$murder_address -fsanitize=fuzzer-no-link"
	FUZZ_LDFLAGS=-fsanitize=fuzzer],
	[FUZZ_LDFLAGS="-Wl,-u,main test/fuzz/libreplay.a"])
SANITIZE_FLAGS=`echo $SANITIZE_FLAGS`
AS_IF([test "x$SANITIZE_FLAGS" != x], [
	AC_MSG_CHECKING([whether $CC links $SANITIZE_FLAGS])
	murder_save_CFLAGS=$CFLAGS
	CFLAGS="$CFLAGS $SANITIZE_FLAGS"
	AC_LINK_IFELSE([AC_LANG_PROGRAM], [AC_MSG_RESULT([yes])], [
		AC_MSG_RESULT([no])
		AC_MSG_ERROR([the sanitizer libraries of $CC are missing (with clang: Debian package libclang-rt-dev)])])
	CFLAGS=$murder_save_CFLAGS])
AC_SUBST([SANITIZE_FLAGS])
AC_SUBST([FUZZ_LDFLAGS])
AM_CONDITIONAL([ENABLE_TSAN], [test "$enable_tsan" = yes])
AM_CONDITIONAL([ENABLE_FUZZ], [test "$enable_fuzz" = yes])

AS_IF([test "$enable_faults" = yes],
	[AC_DEFINE([ENABLE_FAULTS], [1],
		[Crash points, mutants and probes are compiled in.])])

AC_CONFIG_FILES([Makefile])
AC_OUTPUT
