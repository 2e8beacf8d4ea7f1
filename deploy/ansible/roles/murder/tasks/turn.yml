---
# All hosts include this file for each turn, which keeps the turns in order.
- name: Check that no host has failed
  ansible.builtin.import_tasks: no_failures.yml

- name: Change {{ murder_turn }}
  ansible.builtin.include_tasks: node.yml
  when: inventory_hostname == murder_turn
