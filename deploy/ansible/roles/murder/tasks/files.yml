---
- name: The secret, and murder_files with content
  ansible.builtin.copy:
    content: "{{ item.content | string }}"
    dest: /etc/murder/{{ item.name }}
    owner: root
    group: murder
    mode: "0640"
  loop: >-
    {{ [{'name': 'bootstrap.secret', 'content': murder_secret}]
       + murder_files | selectattr('content', 'defined') | list }}
  register: murder_texts
  no_log: true
  diff: false

# Without no_log, which would hide that a file is missing.
- name: The murder_files with src
  ansible.builtin.copy:
    src: "{{ item.src }}"
    dest: /etc/murder/{{ item.name }}
    owner: root
    group: murder
    mode: "0640"
  loop: "{{ murder_files | rejectattr('content', 'defined') | list }}"
  register: murder_copies
  diff: false

- name: The settings
  ansible.builtin.import_tasks: config.yml
