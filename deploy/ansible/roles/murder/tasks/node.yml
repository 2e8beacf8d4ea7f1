---
# Each step looks at the host, so a run that has failed can be repeated.
- name: Wait before the change
  ansible.builtin.import_tasks: wait.yml
  vars:
    murder_goal: spare
  when: murder_found.serves

- name: Add the repository
  ansible.builtin.import_tasks: repository.yml
  when: murder_repository | length > 0

# The package must not restart murderd before the new release has checked the
# settings.
- name: Install the package
  when: murder_found.needs_package
  module_defaults:
    ansible.builtin.apt:
      update_cache: true
      allow_downgrade: "{{ murder_allow_downgrade | bool }}"
      policy_rc_d: 101
  block:
    - name: Install the package from the file
      ansible.builtin.apt:
        deb: "{{ murder_cached_deb }}"
      when: murder_deb | length > 0

    - name: Install the package from the repository
      ansible.builtin.apt:
        name: murder={{ murder_version }}
      when: murder_repository | length > 0

- name: Install the files
  ansible.builtin.import_tasks: files.yml

# The template is checked only when it changes.
- name: Check what the new release changes
  ansible.builtin.command: /usr/sbin/murderd --check --user murder
  register: murder_checked
  changed_when: false

- name: Show what the check has found
  ansible.builtin.debug:
    var: murder_checked.stderr_lines
  when: murder_checked.stderr | length > 0

- name: Reload the settings
  ansible.builtin.script:
    executable: python3
    cmd: node.py reload
  register: murder_reload
  changed_when: (murder_reload.stdout_lines | last | from_json).applied | length > 0
  failed_when: murder_reload.rc != 0

- name: Wait before the restart
  ansible.builtin.import_tasks: wait.yml
  vars:
    murder_goal: restart
  when: (murder_reload.stdout_lines | last | from_json).restart

- name: Start or restart murderd
  ansible.builtin.systemd:
    name: murderd
    enabled: true
    state: "{{ 'restarted' if (murder_reload.stdout_lines | last | from_json).restart else 'started' }}"

- name: Wait after the change
  ansible.builtin.import_tasks: wait.yml
  vars:
    murder_goal: caught-up
  when: murder_found.serves
