---
- name: Wait for the join
  ansible.builtin.import_tasks: wait.yml
  vars:
    murder_goal: member

# The next start reads the file. A running member creates no cluster.
- name: Forbid a second creation
  ansible.builtin.import_tasks: config.yml
  vars:
    murder_founder_is_done: true
  when: murder_founder == inventory_hostname

- name: Wait for the replicas
  ansible.builtin.import_tasks: wait.yml
  vars:
    murder_goal: healthy
