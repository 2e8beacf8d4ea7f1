---
# Other strategies would change several nodes at once. They refuse this module
# even if it is skipped.
- name: Require the linear strategy
  ansible.builtin.pause:
  when: false

- name: Stop at the first failure
  any_errors_fatal: true
  block:
    - name: Check the inventory and the hosts
      ansible.builtin.import_tasks: survey.yml

    # These serve no client, and a running member may need them to be spared.
    - name: Set up the new and the stopped nodes
      ansible.builtin.include_tasks: node.yml
      when: not murder_found.serves and not ansible_check_mode

    - name: Change the running nodes, one at a time
      ansible.builtin.include_tasks: turn.yml
      loop: "{{ murder_turns }}"
      loop_control:
        loop_var: murder_turn
      when: not ansible_check_mode

    - name: Wait for the new and the stopped nodes
      ansible.builtin.include_tasks: joined.yml
      when: not murder_found.serves and not ansible_check_mode

    - name: Set roles, zones, domains, the administrator and the certificate
      ansible.builtin.include_tasks: cluster.yml
      when: not ansible_check_mode or murder_found.serves
