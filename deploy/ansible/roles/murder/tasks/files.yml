---
- name: The secret and murder_files
  ansible.builtin.copy:
    src: "{{ item.src | default(omit) }}"
    content: "{{ item.content | default(omit) }}"
    dest: /etc/murder/{{ item.name }}
    owner: root
    group: murder
    mode: "0640"
  loop: "{{ murder_private_files }}"
  register: murder_private
  no_log: true
  diff: false

- name: The settings
  ansible.builtin.import_tasks: config.yml
