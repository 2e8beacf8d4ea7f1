# The manual, and the tests that run its commands and check its web site.

EXTRA_DIST += docs test/docs test/docs_systemctl test/manual tools/manual

# `make html` builds the manual in the folder html/.
html-local:
	$(srcdir)/tools/manual $(builddir)

.PHONY: clean-html
clean-html:
	rm -rf html
