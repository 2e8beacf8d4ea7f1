---
- name: Check the variables
  ansible.builtin.assert:
    that: item.holds
    fail_msg: "{{ item.rule }}"
    quiet: true
  loop_control:
    label: "{{ item.rule }}"
  loop: "{{ murder_rules | rejectattr('holds') }}"

- name: Check that no host has failed
  ansible.builtin.import_tasks: no_failures.yml

- name: Read the nodes from the inventory
  ansible.builtin.set_fact:
    murder_nodes: "{{ groups[murder_group] | murder_inventory(hostvars) }}"
    murder_founder: ""
  run_once: true

# Other hosts see only inventory variables.
- name: Check the variables of the node
  ansible.builtin.assert:
    that:
      - murder_name | default(murder_own.name) == murder_own.name
      - murder_address | default(murder_own.address) == murder_own.address
      - murder_roles | default([]) == murder_own.roles
      - murder_zone | default('') | string == murder_own.zone
    fail_msg: >-
      Set murder_name, murder_address, murder_roles and murder_zone in the
      inventory, not in the play.
    quiet: true

- name: Copy the package
  ansible.builtin.copy:
    src: "{{ murder_deb }}"
    dest: "{{ murder_cached_deb }}"
    mode: "0644"
  diff: false
  when: murder_deb | length > 0

- name: Survey the host
  ansible.builtin.script:
    executable: python3
    cmd: >-
      node.py survey --name={{ murder_own.name | quote }}
      --address={{ murder_own.address | quote }} --data={{ murder_data | quote }}
      {{ '--deb=' + murder_cached_deb if murder_deb else '--version=' + murder_version | quote }}
      {{ '--adopt' if murder_adopt | bool else '' }}
      {{ '--dry-run' if ansible_check_mode else '' }}
  register: murder_survey
  changed_when: false
  check_mode: false

- name: Compare the package
  ansible.builtin.debug:
    msg: >-
      {{ 'The package is to be installed.' if murder_found.needs_package
         else 'murderd is to be started, restarted or reloaded.' }}
  changed_when: true
  register: murder_due
  when: murder_found.needs_package or murder_found.needs_service

- name: Compare the repository
  ansible.builtin.import_tasks: repository.yml
  check_mode: true
  when: murder_repository | length > 0

- name: Compare the files
  ansible.builtin.import_tasks: files.yml
  check_mode: true

- name: Note what is to be done
  ansible.builtin.set_fact:
    murder_state:
      cluster: "{{ murder_found.cluster }}"
      has_data: "{{ murder_found.has_data }}"
      troubled: "{{ murder_found.troubled }}"
      takes_turn: >-
        {{ murder_found.serves and [murder_due, murder_key, murder_sources, murder_texts,
           murder_copies, murder_config] | select('changed') | list | length > 0 }}

- name: Plan the run
  ansible.builtin.set_fact:
    murder_founder: "{{ murder_plan.founder }}"
    murder_turns: "{{ murder_plan.turns }}"
  vars:
    murder_plan: >-
      {{ ansible_play_batch | intersect(ansible_play_hosts)
         | murder_plan(hostvars, murder_nodes, murder_create | bool) }}
  run_once: true
