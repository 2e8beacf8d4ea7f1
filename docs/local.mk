# The manual, and the test that runs its commands.

EXTRA_DIST += docs test/docs test/docs_systemctl
