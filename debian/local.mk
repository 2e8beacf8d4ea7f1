# `make deb` builds the Debian package in the folder deb/, from the files of the
# tarball. It needs debhelper; DEB_BUILD_OPTIONS has its usual effect.

EXTRA_DIST += debian test/package

.PHONY: deb
deb: distdir
	test "$$(dpkg-parsechangelog -l $(distdir)/debian/changelog -S Version)" \
		= $(VERSION)
	rm -rf deb
	mkdir deb
	mv $(distdir) deb/
	cd deb/$(distdir) && env -u MAKEFLAGS -u MAKELEVEL -u MFLAGS \
		dpkg-buildpackage --build=binary --no-sign --no-pre-clean
	rm -rf deb/$(distdir)
	@ls $(abs_builddir)/deb/murder_*.deb

# `make release` adds the tarball, an apt repository and the image; see
# docs/deploy/releases.md.
EXTRA_DIST += tools/release tools/repository

.PHONY: release
release:
	@MAKE='$(MAKE)' $(srcdir)/tools/release $(VERSION)
