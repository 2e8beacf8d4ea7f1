# `make pgo` builds murderd and murderctl with profile-guided optimisation: once
# with counters, which tools/train fills, and then again with the counts.

EXTRA_DIST += tools/train tools/smtp-sink

PGO_DIR = $(abs_builddir)/pgo-data
PGO_INPUTS = Makefile $(srcdir)/src $(srcdir)/tools/train
PGO_GENERATE = -fprofile-generate='$(PGO_DIR)' -fprofile-update=prefer-atomic

# Code that the training does not run is optimised as usual, not for size. The
# last two warnings come and go with the profile.
PGO_USE = -fprofile-use='$(PGO_DIR)' -fprofile-partial-training \
	--param=hot-bb-count-ws-permille=999 -Wno-missing-profile \
	-Wno-maybe-uninitialized -Wno-stringop-overflow

.PHONY: pgo pgo-rebuild
pgo:
if COMPILER_GCC
	@changed=$$(find $(PGO_INPUTS) $(sbin_PROGRAMS) -type f \
		-newer '$(PGO_DIR)/finished' 2>&1); \
	test -z "$$changed" || $(MAKE) pgo-rebuild
else
	@echo "make pgo needs gcc; use plain make with $(CC)" >&2
	@false
endif

pgo-rebuild:
	rm -rf '$(PGO_DIR)'
	mkdir '$(PGO_DIR)'
	$(MAKE) mostlyclean >/dev/null
	$(MAKE) CFLAGS="$(CFLAGS) -g0 $(PGO_GENERATE)" $(sbin_PROGRAMS)
	mv $(sbin_PROGRAMS) '$(PGO_DIR)'
	$(MAKE) mostlyclean >/dev/null
	$(MAKE) -C $(srcdir)/bench/load OUT='$(PGO_DIR)' '$(PGO_DIR)/imap_load'
	MURDER_WRITABLE='$(PGO_DIR)' $(srcdir)/tools/train '$(PGO_DIR)'
	$(MAKE) CFLAGS="$(CFLAGS) $(PGO_USE)" $(sbin_PROGRAMS)
	touch '$(PGO_DIR)/finished'

clean-local: clean-html
	rm -rf '$(PGO_DIR)'
