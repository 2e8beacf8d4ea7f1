"""Runs the programs of one machine of a site; see docs/design/mail/site.md."""
