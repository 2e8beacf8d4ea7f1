---
# any_errors_fatal misses hosts that failed before the role began.
- name: Check that no host has failed
  vars:
    murder_failed: >-
      {{ ansible_play_hosts_all | difference(ansible_play_hosts)
         | intersect(groups[murder_group]) }}
  ansible.builtin.assert:
    that: not murder_failed
    fail_msg: >-
      {{ murder_failed | join(', ') }} failed or cannot be reached. Fix that, or
      leave the host out with --limit.
    quiet: true
  run_once: true
